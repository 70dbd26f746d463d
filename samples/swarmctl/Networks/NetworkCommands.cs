// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl network</c> commands.</summary>
internal static class NetworkCommands
{
    // The flags of "docker network connect".
    private static readonly string[] _connectFlags =
    [
        "--alias",
        "--driver-opt",
        "--gw-priority",
        "--ip",
        "--ip6",
        "--link",
        "--link-local-ip",
    ];

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "network",
            "Manage networks",
            ForContainers(
                cli,
                "connect",
                "--network-add",
                [.. _connectFlags.Select(static f => new Option<string[]>(f) { Hidden = true })]
            ),
            Create(cli),
            ForContainers(cli, "disconnect", "--network-rm", [new Option<bool>("--force", "-f") { Hidden = true }]),
            NetworkDoctorCommand.Build(cli),
            Inspect(cli),
            List(cli),
            Prune(cli),
            Remove(cli)
        );

    // Creates a stub that points Docker users to the right command. Standalone containers belong to their node's engine, so managers can't
    // modify them.
    private static Command ForContainers(Cli cli, string name, string serviceFlag, Option[] flags)
    {
        string advice =
            $"swarmctl cannot {name} containers. On the container's node, run 'docker network {name} NETWORK CONTAINER'. For a service, "
            + $"use 'swarmctl service update {serviceFlag} NETWORK SERVICE'";
        Argument<string[]> words = new("network and container") { Arity = ArgumentArity.ZeroOrMore };
        Command command = cli.CreateCommand(name, advice, [words, .. flags], _ =>
            throw new SwarmException(SwarmErrorCode.Unimplemented, advice)
        );
        command.Hidden = true;
        return command;
    }

    private static Command Create(Cli cli)
    {
        var flags = new NetworkCreateFlags();
        return cli.CreateCommand("create", "Create a network", flags.All, async run =>
        {
            Network network = await run.Client.Networks.CreateAsync(flags.ToSpec(run.Result), run.Cancellation);
            run.Output.WriteLine(network.Id);
        });
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("network");
        FormatFlag format = FormatFlag.ForInspect();

        // Accepted for Docker compatibility. The output always shows what is using the network.
        Option<bool> verbose = new("--verbose", "-v") { Hidden = true };
        return cli.CreateCommand("inspect", "Inspect networks", [ids, .. format.Symbols, verbose], run =>
            format.PrintEachAsync(
                run,
                ids,
                id => run.Client.Networks.ResolveAsync(id, run.Cancellation),
                async network => NetworkFields.Of(network, await NetworkUsers.ReadAsync(run, network)).WriteTo(run.Output)
            )
        );
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        FilterFlag filter = FilterFlag.ForObjects("driver=overlay, ", "driver");

        // Accepted for Docker compatibility. The table is never truncated.
        Option<bool> complete = new("--no-trunc") { Hidden = true };
        return cli.CreateCommand("ls", "List networks", [filter.Option, complete, .. flags.Symbols], async run =>
        {
            IReadOnlyList<Network> all = await run.Client.Networks.ListAsync(cancellationToken: run.Cancellation);
            Network[] networks = Names.Sort(
                all.Where(n => filter.Matches(run, n, (_, value) => n.GetDriver() == value)),
                ObjectNaming.GetName
            );

            // Show Attachable because "docker run --network NAME" misleadingly reports a non-attachable network as not found.
            run.PrintList(
                flags,
                networks,
                static n => n.Id,
                () =>
                    TextTable.Of(
                        networks,
                        ("ID", static n => n.Id),
                        ("Name", ObjectNaming.GetName),
                        ("Driver", static n => n.GetDriver()),
                        ("Attachable", static n => n.Spec is { Attachable: true } ? "yes" : "no")
                    )
            );
        });
    }

    private static Command Prune(Cli cli)
    {
        var flags = new PruneFlags();
        return cli.CreateCommand("prune", "Remove all unused networks", flags.Symbols, async run =>
        {
            if (!await flags.ConfirmAsync(run, "This will remove all cluster networks not used by at least one service or container."))
            {
                return;
            }

            // The managers refuse to remove networks that are in use. As in Docker, keep the ingress network, which published ports need.
            IReadOnlyList<Network> all = await run.Client.Networks.ListAsync(cancellationToken: run.Cancellation);
            await PruneFlags.RemoveAsync(run, all.Where(n => !n.IsIngress() && flags.Matches(run, n)), id =>
                run.Client.Networks.RemoveAsync(id, run.Cancellation)
            );
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("network");
        return cli.CreateCommand("remove", "Remove networks", [ids], run => run.ForEachAsync(ids, async id =>
            {
                Network network = await run.Client.Networks.ResolveAsync(id, run.Cancellation);
                await run.Client.Networks.RemoveAsync(network.Id, run.Cancellation);
                run.Output.WriteLine(id);
            }));
    }
}
