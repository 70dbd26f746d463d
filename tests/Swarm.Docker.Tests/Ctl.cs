// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>Runs swarmctl commands in-process against one cluster.</summary>
internal sealed class Ctl(SwarmClient client)
{
    /// <summary>Runs a command line.</summary>
    public Task<ToolResult> RunAsync(params string[] arguments) => Swarmctl.RunAsync(client, arguments);

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public async Task<string> SucceedAsync(params string[] arguments) => (await RunAsync(arguments)).Succeeded().Output;

    /// <summary>Checks that both commands that list a service's tasks print the reason.</summary>
    public async Task ShowsAsync(string service, string reason)
    {
        string listed = await SucceedAsync("task", "ls", "--all");
        string inspected = await SucceedAsync("service", "inspect", service);
        Assert.Contains(listed.Split('\n'), line => line.Contains($" {service}.", StringComparison.Ordinal) && Tells(line));
        Assert.Contains(inspected.Split('\n'), line => line.StartsWith(" Reason ", StringComparison.Ordinal) && Tells(line));

        bool Tells(string line) => line.Contains(reason, StringComparison.OrdinalIgnoreCase);
    }
}
