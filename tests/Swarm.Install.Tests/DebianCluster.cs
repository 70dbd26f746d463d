// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>
/// Three Debian machines clustered with the install guide's commands, plus node-4, which has nothing installed. Tests use different
/// machines, so they can run in any order.
/// </summary>
public sealed class DebianCluster : IAsyncLifetime
{
    private DebianMachines? _machines;

    internal DebianMachines Machines => _machines!;

    /// <summary>Gets the output of the commands that created the cluster.</summary>
    internal string Output { get; private set; } = "";

    /// <summary>Gets the replacements that apply to every section.</summary>
    internal (string From, string To)[] Replaced => [("192.0.2.1", Machines.AddressOf("node-1"))];

    public async ValueTask InitializeAsync()
    {
        // The package is built while the machines start.
        Task<string> package = ReleaseFiles.GetAsync("swarmd_*.deb");
        _machines = await DebianMachines.StartAsync("node-1", "node-2", "node-3", "node-4");
        foreach (string machine in (string[])["node-1", "node-2", "node-3", "node-4"])
        {
            await Machines.CopyAsync(machine, await package);
            await Machines.SucceedAsync(machine, "! command -v dotnet && ! command -v docker");
        }

        Output = await InstallPage.RunAsync("Debian package", Machines, Replaced);
    }

    public async ValueTask DisposeAsync()
    {
        if (_machines is not null)
        {
            await _machines.DisposeAsync();
        }
    }

    /// <summary>Waits until a command on the first machine prints the given text.</summary>
    internal Task WaitUntilAsync(string command, string text)
    {
        string last = "";
        return Eventually.TrueAsync(
            $"'{command}' prints '{text}'",
            async () =>
            {
                ToolResult result = await Machines.RunAsync("node-1", command);
                last = result.Output + result.Error;
                return result.ExitCode == 0 && last.Contains(text, StringComparison.Ordinal);
            },
            () => Task.FromResult(last)
        );
    }
}
