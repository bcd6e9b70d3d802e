<?xml version="1.0" encoding="UTF-8"?>
<!-- This file makes Quarkus look for beans in the jar. -->
<beans xmlns="https://jakarta.ee/xml/ns/jakartaee" version="4.0"/>
