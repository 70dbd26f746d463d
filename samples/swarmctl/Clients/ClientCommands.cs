// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl client</c> commands.</summary>
internal static class ClientCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup("client", "Manage remote access for applications and users", Create(cli), List(cli), Revoke(cli));

    private static Command Create(Cli cli)
    {
        Argument<string> name = new("client name") { Description = "Name of the new client, for example alice" };
        Option<bool> readOnly = new("--read-only") { Description = "Create a read-only client" };
        Option<bool> gateway = new("--gateway") { Description = "Create a read-only client that can send requests to published services" };
        Option<bool> enqueueOnly = new("--enqueue-only") { Description = "Only allow the client to enqueue jobs and read their states" };
        Option<string[]> pools = Flag.Texts("--sandbox-pool", "Only allow the client to claim and use sandboxes from this pool", "name");
        Option<ulong?> max = Flag.Number("--max-sandboxes", "How many sandboxes the client can have. Required with --sandbox-pool");
        Option<TimeSpan?> expires = Flag.Validity("--expires", "Validity period, for example 30d or 12h (default: 90d)");
        Option<string?> output = Flag.Text("--output", $"File to create (default: NAME{ClientFile.Extension})", "path").WithAlias("-o");
        const string Description = "Create a client and write its certificate and key to a file";
        return cli.CreateCommand("create", Description, [name, readOnly, gateway, enqueueOnly, pools, max, expires, output], async run =>
        {
            string path = run.Get(output) ?? run.Get(name) + ClientFile.Extension;
            Cli.Require(!Path.Exists(path), $"{path} already exists: delete it or specify another file with --output");
            bool[] roles = [run.Get(readOnly), run.Get(gateway), run.Get(enqueueOnly), run.Result.IsSet(pools)];
            Cli.Require(
                roles.Count(static isSet => isSet) <= 1,
                "use only one of --read-only, --gateway, --enqueue-only and --sandbox-pool"
            );
            Cli.Require(run.Result.IsSet(pools) == run.Result.IsSet(max), "use --sandbox-pool and --max-sandboxes together");
            ClientFile file = await CreateFileAsync(run);
            try
            {
                file.Save(path);
            }
            catch (SwarmException)
            {
                // The private key couldn't be saved, so the new client is unusable.
                await run.Client.Clients.RevokeAsync(file.ClientId, run.Cancellation);
                throw;
            }

            run.Output.WriteLine(path);
        });

        Task<ClientFile> CreateFileAsync(Invocation run)
        {
            ClientOperations clients = run.Client.Clients;
            if (run.Get(max) is { } number)
            {
                int limit = int.CreateSaturating(number);
                return clients.CreateForSandboxesAsync(run.Get(name), run.Get(pools)!, limit, run.Get(expires), run.Cancellation);
            }

            if (run.Get(gateway))
            {
                return clients.CreateForGatewayAsync(run.Get(name), run.Get(expires), run.Cancellation);
            }

            return run.Get(enqueueOnly)
                ? clients.CreateRestrictedAsync(run.Get(name), run.Get(expires), run.Cancellation)
                : clients.CreateAsync(run.Get(name), run.Get(readOnly), run.Get(expires), run.Cancellation);
        }
    }

    private static string DescribeAccess(ClientInfo client) =>
        client switch
        {
            { Sandboxes: { } access } => $"{access.MaxSandboxes} sandboxes from {string.Join(", ", access.Pools)}",
            { Restricted: true } => "enqueue-only",
            { Gateway: true } => "gateway",
            { ReadOnly: true } => "read-only",
            _ => "full",
        };

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List clients", flags.Symbols, async run =>
        {
            ClientInfo[] clients = Names.Sort(await run.Client.Clients.ListAsync(run.Cancellation), static c => c.Name);
            run.PrintList(
                flags,
                clients,
                static c => c.Id,
                () =>
                    TextTable.Of(
                        clients,
                        ("ID", static c => c.Id),
                        ("Name", static c => c.Name),
                        ("Access", DescribeAccess),
                        ("Created", c => Human.Ago(c.CreatedAt, run.Now)),
                        ("Expires", c => Remaining(c.ExpiresAt, run.Now))
                    )
            );
        });
    }

    private static Command Revoke(Cli cli)
    {
        Argument<string> client = new("client name") { Description = "Name or ID of the client" };
        return cli.CreateCommand("revoke", "Revoke a client so that all managers reject its certificate", [client], async run =>
        {
            ClientInfo revoked = await run.Client.Clients.RevokeAsync(run.Get(client), run.Cancellation);
            run.Output.WriteLine(revoked.Name);
        });
    }

    private static string Remaining(Timestamp? end, DateTimeOffset now)
    {
        if (end.ToTime() is not { } time)
        {
            return "";
        }

        if (time <= now)
        {
            return "expired";
        }

        return "in " + Human.FormatDuration(time - now).ToLowerInvariant();
    }
}
