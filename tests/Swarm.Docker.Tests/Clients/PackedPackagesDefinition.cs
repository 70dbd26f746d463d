// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

// xunit only discovers collection definitions in the assembly under test.
[CollectionDefinition(PackedPackages.Name)]
public sealed class PackedPackagesDefinition : ICollectionFixture<PackedPackages>;
