// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Packages.Tests;

// xunit finds only the collections of the assembly that it runs.
[CollectionDefinition(PackedPackages.Name)]
public sealed class PackedPackagesDefinition : ICollectionFixture<PackedPackages>;
