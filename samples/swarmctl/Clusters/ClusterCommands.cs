// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl cluster</c> commands.</summary>
internal static class ClusterCommands
{
    private const string WorkerClientsLabel = "swarm.ext.v1.worker-clients";

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "cluster",
            "Manage the cluster",
            ClusterCaCommand.Build(cli, Name()),
            Inspect(cli),
            List(cli),
            Prefer(cli),
            Recover(cli),
            UnlockKey(cli),
            Update(cli)
        );

    private static Argument<string> Name() =>
        new("cluster name")
        {
            Description = "ID or name of the cluster (the name is always \"default\")",
            Arity = ArgumentArity.ZeroOrOne,
            DefaultValueFactory = static _ => SwarmDefaults.ClusterName,
        };

    private static Command Inspect(Cli cli)
    {
        Argument<string> name = Name();
        FormatFlag format = FormatFlag.ForInspect();
        Option<string?> reserved = Flag.Text("--reserved-for", "Print only the join token for nodes reserved under this name", "name");
        return cli.CreateCommand("inspect", "Show a cluster's settings and join tokens", [name, reserved, .. format.Symbols], async run =>
        {
            Cluster cluster = await run.Client.Clusters.ResolveAsync(run.Get(name), run.Cancellation);
            if (run.Get(reserved) is { } reservation)
            {
                run.Output.WriteLine(JoinToken.Parse(cluster.RootCa?.JoinTokens?.Worker).ForReservedNodes(reservation).Text);
            }
            else if (!format.TryPrint(run, cluster))
            {
                Fields(cluster).WriteTo(run.Output);
            }
        });
    }

    private static FieldList Fields(Cluster cluster)
    {
        ClusterSpec spec = cluster.Spec ?? new ClusterSpec();
        var fields = new FieldList();
        fields.Add("ID", cluster.Id);
        fields.Add("Name", spec.Annotations?.Name ?? "");
        fields.AddLine("Orchestration settings:");
        long history = spec.Orchestration?.TaskHistoryRetentionLimit ?? SwarmDefaults.TaskHistoryRetentionLimit;
        fields.AddLine("  Task history entries: " + history.ToString(CultureInfo.InvariantCulture));
        fields.AddLine("Dispatcher settings:");
        TimeSpan heartbeat = (spec.Dispatcher?.HeartbeatPeriod).OrDefault(SwarmDefaults.HeartbeatPeriod);
        fields.AddLine("  Dispatcher heartbeat period: " + GoDuration.Format(heartbeat));
        fields.AddLine("Certificate Authority settings:");
        TimeSpan expiry = (spec.CaConfig?.NodeCertExpiry).OrDefault(SwarmDefaults.NodeCertificateExpiry);
        fields.AddLine("  Certificate Validity Duration: " + GoDuration.Format(expiry));
        if (cluster.RootCa?.RootRotation is not null)
        {
            fields.AddLine("  Root Certificate: rotating (run 'swarmctl cluster ca default' to see the progress)");
        }

        if (cluster.RootCa?.JoinTokens is { } tokens)
        {
            fields.AddLine("  Join Tokens:");
            fields.AddLine("    Worker: " + tokens.Worker);
            fields.AddLine("    Manager: " + tokens.Manager);
        }

        if (spec.Annotations?.Labels.GetValueOrDefault(WorkerClientsLabel) is ("none" or "read-only" or "full") and string access)
        {
            fields.AddLine("Control API for programs on workers: " + access);
        }

        AcmeFlags.AddFields(fields, spec);
        if (cluster.DefaultAddressPool.Count > 0)
        {
            fields.AddLine("Network settings:");
            fields.AddLine("  Address Pools: " + string.Join(", ", cluster.DefaultAddressPool));
            fields.AddLine(string.Create(CultureInfo.InvariantCulture, $"  Subnet Size: {cluster.SubnetSize}"));
            fields.AddLine(string.Create(CultureInfo.InvariantCulture, $"  Data Path Port: {cluster.VXLANUDPPort}"));
        }

        if (spec.TaskDefaults?.LogDriver is { } driver)
        {
            fields.AddLine("Default Log Driver: " + WorkFields.GetName(driver));
            foreach ((string key, string value) in driver.Options.OrderBy(static o => o.Key, StringComparer.Ordinal))
            {
                fields.AddLine($"  {key}={value}");
            }
        }

        return fields;
    }

    private static void SetWorkerClients(Annotations annotations, string access)
    {
        annotations.Labels.Remove(WorkerClientsLabel);
        if (access != "default")
        {
            annotations.Labels.Add(WorkerClientsLabel, access);
        }
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List clusters", flags.Symbols, async run =>
        {
            IReadOnlyList<Cluster> clusters = await run.Client.Clusters.ListAsync(cancellationToken: run.Cancellation);
            run.PrintList(
                flags,
                clusters,
                static c => c.Id,
                () => TextTable.Of(clusters, ("ID", static c => c.Id), ("Name", ObjectNaming.GetName))
            );
        });
    }

    private static Command Prefer(Cli cli) =>
        cli.CreateCommand("prefer", "Resolve a split brain by keeping this cluster and stopping the other one", [], async run =>
        {
            Cluster cluster = await run.Client.Clusters.MarkPreferredAsync(run.Cancellation);
            run.Output.WriteLine($"Cluster {cluster.Id} is now preferred. Any other cluster among its peers will stop its work.");
            run.Output.WriteLine("If this cluster was stopped, it will resume within a minute. Check with 'swarmctl node ls'.");
        });

    private static Command Recover(Cli cli) =>
        cli.CreateCommand("recover", "Make this the only manager, to recover from a permanent loss of quorum", [], async run =>
        {
            IReadOnlyList<string> former = await run.Client.Clusters.RecoverAsync(run.Cancellation);
            run.Output.WriteLine("The cluster has a leader again, and this node is its only manager.");
            run.Output.WriteLine($"These nodes are no longer managers: {string.Join(", ", former)}.");
            run.Output.WriteLine("If any of them still has its state directory, stop it and restart it with an empty directory.");
        });

    private static Command UnlockKey(Cli cli)
    {
        Argument<string> name = Name();
        return cli.CreateCommand("unlock-key", "Get the unlock key for a cluster", [name], async run =>
        {
            _ = await run.Client.Clusters.ResolveAsync(run.Get(name), run.Cancellation);
            string? key = await run.Client.Clusters.GetUnlockKeyAsync(run.Cancellation);
            run.Output.WriteLine(key is null ? "Managers not auto-locked" : $"Managers auto-locked.  Unlock key: {key}");
        });
    }

    private static Command Update(Cli cli)
    {
        Argument<string> name = Name();
        Option<bool?> autolock = new("--autolock")
        {
            Description = "Require the unlock key whenever a manager starts (--autolock=false to disable)",
        };
        Option<TimeSpan?> expiry = Flag.Validity("--certexpiry", "Validity period for node certificates, at least 1h (default 2160h0m0s)");
        Option<TimeSpan?> heartbeat = Flag.Duration("--heartbeatperiod", "Node heartbeat period (default 5s)");
        Option<string?> driver = Flag.Text("--log-driver", "Default log driver for tasks", "driver");
        Option<string[]> options = Flag.Pairs("--log-opt", "Options for the default log driver");
        Option<string?> rotate = Flag.OneOf(
            "--rotate-join-token",
            "Rotate a join token: worker, manager or all",
            "worker",
            "manager",
            "all"
        );
        Option<bool> rotateKey = new("--rotate-unlock-key") { Description = "Rotate the manager unlock key" };
        Option<long?> history = Flag.Value(
            "--taskhistory",
            "Number of historic task entries to retain per slot or node",
            "number",
            static t => Parse.Number(t, -1, long.MaxValue)
        );
        Option<string?> workers = Flag.OneOf(
            "--worker-clients",
            "Allow programs on workers to use the control API",
            "none",
            "read-only",
            "full",
            "default"
        );
        var acme = new AcmeFlags();
        return cli.CreateCommand(
            "update",
            "Update a cluster",
            [name, autolock, expiry, heartbeat, driver, options, rotate, rotateKey, history, workers, .. acme.All],
            async run =>
            {
                Cluster cluster = await run.Client.Clusters.ResolveAsync(run.Get(name), run.Cancellation);
                bool isLocked = run.Get(autolock) ?? cluster.Spec.EncryptionConfig?.AutoLockManagers ?? false;
                Cli.Require(
                    isLocked || !run.Get(rotateKey),
                    "autolock is disabled, so there is no unlock key to rotate: add --autolock to enable it"
                );
                string? token = run.Get(rotate);
                var rotation = new KeyRotation
                {
                    WorkerJoinToken = token is "worker" or "all",
                    ManagerJoinToken = token is "manager" or "all",
                    ManagerUnlockKey = run.Get(rotateKey),
                };
                Cluster updated = await run.Client.Clusters.UpdateAsync(
                    cluster.Id,
                    spec =>
                    {
                        if (run.Get(autolock) is { } locked)
                        {
                            (spec.EncryptionConfig ??= new()).AutoLockManagers = locked;
                        }

                        if (run.Get(expiry) is { } validity)
                        {
                            (spec.CaConfig ??= new()).NodeCertExpiry = Duration.FromTimeSpan(validity);
                        }

                        if (run.Get(heartbeat) is { } period)
                        {
                            (spec.Dispatcher ??= new()).HeartbeatPeriod = Duration.FromTimeSpan(period);
                        }

                        if (run.Get(history) is { } entries)
                        {
                            (spec.Orchestration ??= new()).TaskHistoryRetentionLimit = entries;
                        }

                        if (run.Get(workers) is { } access)
                        {
                            SetWorkerClients(spec.Annotations ??= new Annotations(), access);
                        }

                        acme.Apply(run.Result, spec);
                        Driver? log = SpecFlags.LogDriver(run.Get(driver), run.Get(options), spec.TaskDefaults?.LogDriver);
                        (spec.TaskDefaults ??= new()).LogDriver = log;
                    },
                    rotation,
                    run.Cancellation
                );
                run.Output.WriteLine(updated.Id);
                JoinTokens tokens = updated.RootCa?.JoinTokens ?? new JoinTokens();
                if (rotation.WorkerJoinToken)
                {
                    run.Output.WriteLine($"Worker join token: {tokens.Worker}");
                }

                if (rotation.ManagerJoinToken)
                {
                    run.Output.WriteLine($"Manager join token: {tokens.Manager}");
                }

                if (
                    (run.Get(autolock) == true || run.Get(rotateKey))
                    && await run.Client.Clusters.GetUnlockKeyAsync(run.Cancellation) is { } key
                )
                {
                    run.Output.WriteLine($"Unlock key: {key}");
                    run.Output.WriteLine("Store this key outside the cluster. You will need it to restart a manager.");
                }
            }
        );
    }
}
