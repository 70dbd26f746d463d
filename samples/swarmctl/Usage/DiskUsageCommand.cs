// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl df</c> command.</summary>
internal static class DiskUsageCommand
{
    public static Command Build(Cli cli)
    {
        var flags = new ListFlags();
        Option<string?> node = LocalVolumeCommands.NodeFlag("Only measure what is on this node");
        const string Description = "Show the disk usage of local volumes and workspaces, largest first. Nothing is stopped or resumed";
        return cli.CreateCommand("df", Description, [node, .. flags.Symbols], async run =>
        {
            // The JSON output is the wire format, as for other objects.
            var request = new MeasureDataRequest { NodeId = await NodeReference.FindIdAsync(run, node) ?? "" };
            using AsyncServerStreamingCall<DataUsage> call = new Snapshots.SnapshotsClient(run.Client.Invoker).MeasureData(
                request,
                cancellationToken: run.Cancellation
            );
            DataUsage[] rows = await call
                .ResponseStream.ReadAllAsync(run.Cancellation)
                .OrderByDescending(static u => u.Size)
                .ToArrayAsync(run.Cancellation);
            Names names = await run.ReadNamesAsync();
            run.PrintList(
                flags,
                rows,
                static u => u.Volume + u.SandboxId,
                () =>
                    TextTable
                        .Of<DataUsage>(
                            rows,
                            ("Kind", static u => u.Volume.Length > 0 ? "volume" : "sandbox"),
                            ("Name", static u => u.Volume + u.SandboxId),
                            ("Node", u => u.NodeId.Length > 0 ? names.Node(u.NodeId) : "-"),
                            ("Size", static u => u.Error.Length > 0 ? "?" : Human.Bytes(u.Size)),
                            ("Snapshots", static u => Human.Bytes(u.SnapshotSize))
                        )
                        .AddColumn("Error", rows.Select(static u => u.Error), isShown: rows.Any(static u => u.Error.Length > 0))
            );
        });
    }
}
