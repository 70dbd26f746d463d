// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Reflection;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl version</c> command.</summary>
internal static class VersionCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command Build(Cli cli)
    {
        var command = new Command("version", "Print the swarmctl version");
        command.SetAction(_ =>
        {
            Assembly client = typeof(SwarmClient).Assembly;
            string? version = client.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
            cli.Output.WriteLine($"swarmctl {client.GetName().Name} {version ?? "unknown"}");
            return 0;
        });
        return command;
    }
}
