//! Adversaries that sign from two states of one log: a cloned phone, and a phone restored from a
//! backup.

use super::super::disk::Image;
use super::super::world::World;

/// Clones an honest phone's disk and keys, and runs alongside the original.
#[derive(Default)]
pub(in super::super) struct ClonedPhone {
    copied: bool,
}

impl ClonedPhone {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        if self.copied {
            return None;
        }
        let honest = (0..).zip(&world.nodes);
        let phones = honest.filter(|(_, at)| at.is_honest() && at.device.identity.is_some());
        let phones: Vec<u32> = phones.map(|(node, _)| node).collect();
        let rng = world.adversary_rngs.get_mut(&me)?;
        if rng.percent(70) {
            return Some(rng.between(60_000, 900_000)); // Wait, so that the victim has some history.
        }
        let victim = rng.pick(&phones)?;
        let victim = &world.nodes[victim as usize].device;
        let (identity, image) = (victim.identity?, victim.disk.image());
        world.truth.unsafe_keys.insert(identity.author());
        world.crash(me);
        let device = &mut world.node(me).device;
        device.identity = Some(identity);
        device.replace_disk(image);
        self.copied = true;
        None
    }
}

/// Alternately backs up its own disk and rolls back to that backup, keeping its keys.
#[derive(Default)]
pub(in super::super) struct RestoredBackup {
    backup: Option<Image>,
}

impl RestoredBackup {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        match self.backup.take() {
            None => self.backup = Some(world.node(me).device.disk.image()),
            Some(backup) => {
                world.crash(me);
                world.node(me).device.replace_disk(backup);
            }
        }
        let rng = world.adversary_rngs.get_mut(&me)?;
        Some(rng.between(5 * 60_000, 30 * 60_000))
    }
}
