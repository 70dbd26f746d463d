// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Packages.Tests;

// xunit only discovers collection definitions in the assembly under test.
[CollectionDefinition(PackedPackages.Name)]
public sealed class PackedPackagesDefinition : ICollectionFixture<PackedPackages>;
