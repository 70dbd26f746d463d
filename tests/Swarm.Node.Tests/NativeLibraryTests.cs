// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;

namespace Swarm.Hosting.Tests;

/// <summary>Checks what the package adds to an application. Native libraries ship once per platform and add many megabytes.</summary>
public sealed class NativeLibraryTests
{
    [Fact]
    public void Hosting_AndAllItsDependencies_HaveNoNativeLibrary()
    {
        using JsonDocument file = JsonDocument.Parse(
            File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Swarm.Node.Tests.deps.json"))
        );
        Dictionary<string, JsonElement> packages = file
            .RootElement.GetProperty("targets")
            .EnumerateObject()
            .Last()
            .Value.EnumerateObject()
            .ToDictionary(static package => package.Name.Split('/')[0], static package => package.Value);
        List<string> used = ["Swarm.Hosting"];
        for (int i = 0; i < used.Count; i++)
        {
            if (
                packages.TryGetValue(used[i], out JsonElement package)
                && package.TryGetProperty("dependencies", out JsonElement dependencies)
            )
            {
                used.AddRange([.. dependencies.EnumerateObject().Select(static dependency => dependency.Name).Except(used)]);
            }
        }

        Assert.Contains("Google.Protobuf", used);
        Assert.DoesNotContain(used, name =>
            packages.TryGetValue(name, out JsonElement package) && package.GetRawText().Contains("\"native\"", StringComparison.Ordinal)
        );
    }
}
