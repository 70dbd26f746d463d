// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>Reads repository files, so that tests can use examples from the documentation.</summary>
internal static class RepositoryFile
{
    public static string Read(string path) => File.ReadAllText(Path.Combine(TestMachine.Repository, path));
}
