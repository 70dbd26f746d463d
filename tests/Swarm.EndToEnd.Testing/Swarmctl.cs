// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Samples.Swarmctl;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs swarmctl in-process, because tests poll frequently and process startup takes much longer than the command itself.
/// </summary>
public static class Swarmctl
{
    /// <summary>Runs a command, timing out after <see cref="TestLimits.Hang"/>.</summary>
    /// <param name="socket">The manager's control socket.</param>
    /// <param name="args">The command-line arguments.</param>
    public static Task<ToolResult> RunAsync(string socket, params string[] args) =>
        RunAsync(static path => new SwarmClient(path), ["--socket", socket, .. args]);

    /// <summary>Runs a command with an existing client, such as one for an in-process cluster.</summary>
    public static Task<ToolResult> RunAsync(SwarmClient client, params string[] args) => RunAsync(_ => client, args);

    private static async Task<ToolResult> RunAsync(Func<string, SwarmClient> connect, string[] args)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        var cli = new Cli(output, error, TimeProvider.System, connect, live: false);
        int exit = await App.RunAsync(cli, args, limit.Token);
        return !limit.IsCancellationRequested
            ? new ToolResult(exit, output.ToString(), error.ToString())
            : throw new TimeoutException($"swarmctl {string.Join(' ', args)} did not exit within {TestLimits.HangSeconds} s.");
    }
}
