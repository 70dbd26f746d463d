// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Source = Swarm.Api.Ext.HostStatus.Types.Source;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl host</c> commands.</summary>
internal static class HostCommands
{
    private const string Kind = "swarm.ext.v1.host";

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup("host", "Manage gateway host names and their certificates", List(cli), Renew(cli));

    private static Command Renew(Cli cli)
    {
        var name = new Argument<string>("host") { Description = "The host name" };
        return cli.CreateCommand("renew", "Request a new certificate for a host name now", [name], async run =>
        {
            HostStatus host = await new Gateways.GatewaysClient(run.Client.Invoker).RenewAsync(
                new RenewHostRequest { Host = run.Get(name) },
                cancellationToken: run.Cancellation
            );
            run.Output.WriteLine($"The leader is requesting a new certificate for {host.Host}. Check with 'swarmctl host ls'.");
        });
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List host names with their certificates and problems", flags.Symbols, async run =>
        {
            HostStatus[] hosts = Names.Sort(await ReadAsync(run), static h => h.Host);
            run.PrintList(
                flags,
                hosts,
                static h => h.Host,
                () =>
                    TextTable
                        .Of(
                            hosts,
                            ("Host", static h => h.Host),
                            ("Services", static h => string.Join(",", h.Services)),
                            ("Certificate", h => Describe(h, run.Now)),
                            ("Expires", static h => Format(h.ExpiresAt)),
                            ("Next Request", static h => Format(h.NextAttemptAt))
                        )
                        .AddColumn("Problem", hosts.Select(static h => h.Problem), isShown: hosts.Any(static h => h.Problem.Length > 0))
            );
        });
    }

    private static async Task<IEnumerable<HostStatus>> ReadAsync(Invocation run)
    {
        ListResourcesResponse response = await new Control.ControlClient(run.Client.Invoker).ListResourcesAsync(
            new ListResourcesRequest { Filters = new() { Kind = Kind } },
            cancellationToken: run.Cancellation
        );
        return response
            .Resources.Where(static r => r.Payload?.Is(HostStatus.Descriptor) == true)
            .Select(static r => r.Payload.Unpack<HostStatus>());
    }

    private static string Describe(HostStatus host, DateTimeOffset now)
    {
        if (host.Source == Source.None)
        {
            return "none";
        }

        if (host.ExpiresAt.ToTime() is not { } end)
        {
            return host.Problem.Length > 0 ? "missing" : "requested";
        }

        if (end <= now)
        {
            return "expired";
        }

        return host.Source == Source.Own ? "own" : "issued";
    }

    private static string Format(Timestamp? time) =>
        time.ToTime()?.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "";
}
