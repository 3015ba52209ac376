<!-- The jars of the Robolectric suite. install.sh downloads them; nothing is built with Maven. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>org.hundi</groupId>
  <artifactId>robolectric-tools</artifactId>
  <version>1</version>

  <repositories>
    <repository><id>central</id><url>https://repo.maven.apache.org/maven2</url></repository>
    <!-- For Robolectric's two androidx.test libraries. -->
    <repository><id>google</id><url>https://maven.google.com</url></repository>
  </repositories>

  <dependencies>
    <dependency><groupId>org.robolectric</groupId><artifactId>robolectric</artifactId><version>4.18.1</version></dependency>
    <dependency><groupId>junit</groupId><artifactId>junit</artifactId><version>4.13.2</version></dependency>
  </dependencies>
</project>
