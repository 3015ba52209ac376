//! The simulated gateways' mail: they answer dispatches as the real one does.

use super::world::World;
use hundi_engine::{Control, LinkId};
use hundi_journal::mail::Correspondent;
use hundi_ledger::mail::{self, Answer, Dispatch, News, Notice, Request};
use hundi_ledger::money::Amount;

impl World {
    pub(super) fn answer_on_link(&mut self, site: u32, link: u64, bytes: &[u8]) {
        let at = self.node(site);
        let Some(bank) = at.gateway_of.filter(|_| at.device.is_up()) else { return };
        if let Some(bytes) = self.answer_dispatch(bank, bytes) {
            self.control(site, Control::Notice { link: Some(LinkId(link)), bytes });
        }
    }

    /// Returns the notice for a page of a dispatch, unless the bank is down or halted.
    pub(super) fn answer_dispatch(&mut self, bank: u32, bytes: &[u8]) -> Option<Vec<u8>> {
        let (network, host) = (self.network.id(), &self.hosts[bank as usize]);
        let page = mail::decode(&network, bytes).ok()?;
        let (device, number) = (page.header.device, page.header.page);
        let books = host.bank.as_ref().filter(|_| !host.is_stopped())?;
        let author = books.authors().get(&device.key)?;
        let (to, is_frozen) =
            (Correspondent { device, sealing: author.sealing }, author.freeze.is_some());
        let dispatch = host.keys.open_dispatch(&network, &to, &page)?;
        let answers = self.decide_dispatch(bank, &to, &dispatch)?;
        let answers = dispatch.requests.iter().map(Request::id).zip(answers).collect();
        let mut notice = Notice { answers, ..Notice::default() };
        let courier = self.scenario.ways.courier.map(|it| it.rhythm());
        let time = u32::try_from(self.hosts[bank as usize].clock(self.now_ms())).ok()?;
        if number == 0 && !is_frozen && courier.is_some() {
            let books = self.hosts[bank as usize].bank.as_ref()?;
            if let Some(renewal) = books.due_cover(device.key, Amount::ZERO, true, time).action {
                self.call_bank(bank, |it, now, entropy, keys| it.act(now, entropy, renewal, keys));
            }
        }
        self.bank_synced(bank, self.hosts[bank as usize].life);
        let host = &self.hosts[bank as usize];
        let books = host.bank.as_ref()?;
        (notice.time, notice.restored_at) = (time, host.resumed_at.unwrap_or(0));
        if !is_frozen {
            notice.cover = host.sign_cover(&device.key).unwrap_or_default();
            let lead_days = courier.map_or(0, |it| it.lead_days());
            let news = books.draft_news(&device.key).filter(|_| number == 0);
            notice.news = news.map(|news| News { lead_days, ..news });
            notice.advance =
                notice.news.as_ref().and_then(|_| self.draft_statement(bank, device, time));
        }
        host.keys.seal_notice(&network, &to, (number, (books.epoch(), self.now_ms())), &notice)
    }

    fn decide_dispatch(
        &mut self,
        bank: u32,
        from: &Correspondent,
        dispatch: &Dispatch,
    ) -> Option<Vec<Answer>> {
        let items = dispatch.requests.iter().flat_map(|request| match request {
            Request::Claim { entry, receipt } | Request::Resubmit { entry, receipt } => {
                vec![receipt.clone(), entry.clone()]
            }
            Request::Complaint { .. } | Request::Lost(_) | Request::Advance(_) => Vec::new(),
        });
        let (items, key) = (Vec::from_iter(items.filter(|it| !it.is_empty())), from.device.key);
        let answers = self.decide_claims(bank, key, &items, |it, now, entropy, keys| {
            it.answer(now, entropy, (key, dispatch), keys)
        })?;
        let answered = dispatch.requests.iter().zip(&answers);
        let paid = answered.filter(|it| matches!(it, (Request::Claim { .. }, Answer::Done)));
        self.counters.claims_paid += paid.count() as u64;
        Some(answers)
    }
}
