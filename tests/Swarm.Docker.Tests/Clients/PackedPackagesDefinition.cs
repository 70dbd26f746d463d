// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

// xunit finds only the collections of the assembly that it runs.
[CollectionDefinition(PackedPackages.Name)]
public sealed class PackedPackagesDefinition : ICollectionFixture<PackedPackages>;
