// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests;

/// <summary>Reads the documents whose examples the tests use.</summary>
internal static class RepositoryFile
{
    public static string Read(string path)
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Swarm.sln")))
        {
            root = root.Parent ?? throw new InvalidOperationException("Run the tests inside the repository.");
        }

        return File.ReadAllText(Path.Combine(root.FullName, path));
    }
}
