// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Scheduler;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl backup</c> and <c>swarmctl restore</c> commands.</summary>
internal static class BackupCommands
{
    private const int MaxListed = 20;

    /// <summary>Creates the command that saves a backup.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Backup(Cli cli)
    {
        Argument<string> file = File();
        Option<bool> force = new("--force", "-f") { Description = "Overwrite an existing file after the new backup is complete" };
        Option<bool> other = new("--other-cluster") { Description = "With --force, also overwrite a backup of a different cluster" };
        Option<string?> key = KeyFile("Encrypt the backup with the key in this file");
        Option<bool> plain = new("--unencrypted") { Description = "Write the backup without a key, with all secrets in clear text" };
        Option<bool> data = new("--with-data")
        {
            Description = "Include the files of local volumes and workspaces. Each task is stopped while its volumes are read",
        };
        const string Description = "Back up a running cluster to a file";
        return cli.CreateCommand("backup", Description, [file, force, other, key, plain, data], async run =>
        {
            var options = new SaveBackupOptions
            {
                Overwrite = run.Get(force),
                OverwriteOtherCluster = run.Get(other),
                Key = Key(run.Get(key)),
                Unencrypted = run.Get(plain),
                WithData = run.Get(data),
                Progress = CreateProgress(run, static step => step switch
                    {
                        DataStep.Stopping => "stopping the tasks that use it",
                        DataStep.Reading => "reading",
                        DataStep.Copying => "writing to the backup",
                        _ => null,
                    }),
            };
            BackupSummary saved = await run.Client.Backups.SaveAsync(run.Get(file), options, run.Cancellation);
            Print(run, saved);
            WarnAboutLeftOut(run, saved);
        });
    }

    /// <summary>Creates the command that restores a backup.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Restore(Cli cli)
    {
        Argument<string> file = File();
        Option<bool> check = new("--check") { Description = "Verify the file and show its contents without connecting to a cluster" };
        Option<bool> merge = new("--merge")
        {
            Description = "Restore into a cluster that already has services: add missing objects and keep its settings",
        };
        Option<string?> key = KeyFile("Decrypt the backup with the key in this file");
        Option<bool> partial = new("--partial") { Description = "Go on if no node can take some of the backup's volumes or workspaces" };
        return cli.CreateCommand("restore", "Restore a backup into a new cluster", [file, check, merge, partial, key], async run =>
        {
            if (run.Get(check))
            {
                BackupSummary summary = await BackupFile.CheckAsync(run.Get(file), Key(run.Get(key)), run.Cancellation);
                Print(run, summary);
                PrintNodes(run, summary);
                PrintList(run.Output, "Files in the backup:", summary.Data, int.MaxValue);
                PrintList(run.Output, "Files that are not in the backup:", summary.LeftOut, int.MaxValue);
                return;
            }

            var options = new RestoreBackupOptions
            {
                Merge = run.Get(merge),
                Key = Key(run.Get(key)),
                AllowPartial = run.Get(partial),
                Progress = CreateProgress(run, static _ => "restoring"),
            };
            RestoreSummary restored = await run.Client.Backups.RestoreAsync(run.Get(file), options, run.Cancellation);
            string resumed = restored.Resumed ? "resumed an interrupted restore: " : "";
            string from = $"{restored.Backup.ClusterName} ({restored.Backup.ClusterId})";
            run.Output.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{resumed}{restored.Restored} objects restored from cluster {from}, {restored.Present} already existed"
                )
            );
            PrintList(run.Output, "Files restored:", restored.RestoredData, MaxListed);
            PrintList(run.Cli.Error, "Warning: existing files were kept instead of the backup's:", restored.KeptData, int.MaxValue);
            PrintList(run.Cli.Error, "Warning: no node could take these files:", restored.MissingData, int.MaxValue);
            WarnAboutLeftOut(run, restored.Backup);
            await WarnAboutSkippedAsync(run, restored);
            await WarnAboutConstraintsAsync(run, restored.Backup);
        });
    }

    private static Reporter<BackupProgress> CreateProgress(Invocation run, Func<DataStep, string?> describe)
    {
        string? last = null;
        return new Reporter<BackupProgress>(progress =>
        {
            string? line = describe(progress.Step) is { } step ? $"{progress.Subject}: {step}" : last;
            if (line != last)
            {
                last = line;
                run.Cli.Error.WriteLine(line);
            }
        });
    }

    private static void WarnAboutLeftOut(Invocation run, BackupSummary backup)
    {
        string advice = backup.HasData ? "" : ", because it was taken without --with-data";
        PrintList(run.Cli.Error, $"Warning: these files are not in the backup{advice}:", backup.LeftOut, MaxListed);
    }

    private static void PrintList(TextWriter output, string title, IReadOnlyList<string> lines, int max)
    {
        if (lines.Count == 0)
        {
            return;
        }

        output.WriteLine(title);
        foreach (string line in lines.Take(max))
        {
            output.WriteLine($"  {line}");
        }

        if (lines.Count > max)
        {
            output.WriteLine($"  and {lines.Count - max} more, which \"swarmctl restore --check\" lists");
        }
    }

    private static async Task WarnAboutSkippedAsync(Invocation run, RestoreSummary restored)
    {
        foreach (string difference in restored.Differences)
        {
            await run.Cli.Error.WriteLineAsync($"Warning: not restored because {difference}.");
        }

        if (restored.Skipped > 0)
        {
            await run.Cli.Error.WriteLineAsync(
                $"Warning: the cluster kept {Human.Count((int)restored.Skipped, "object")} of its own. To use the backup's versions "
                    + "instead, restore it into a new cluster whose hosts start with the WaitForRestore option."
            );
        }
    }

    // Nodes and their labels aren't restored, which can leave placement constraints unsatisfiable.
    private static async Task WarnAboutConstraintsAsync(Invocation run, BackupSummary backup)
    {
        IReadOnlyList<Node> nodes = await run.Client.Nodes.ListAsync(cancellationToken: run.Cancellation);
        IReadOnlyList<Service> services = await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
        foreach (Service service in services.OrderBy(static s => s.Spec.Annotations.Name, StringComparer.Ordinal))
        {
            string[] constraints = [.. service.Spec.Task?.Placement?.Constraints ?? []];
            if (constraints.Length == 0 || nodes.Any(n => Meets(n, constraints)))
            {
                continue;
            }

            string[] former = [.. backup.Nodes.Where(n => Meets(n, constraints)).Select(Names.NodeName)];
            string before = former.Length > 0 ? $" (in the backup: {string.Join(", ", former)})" : "";
            string advice = constraints.Any(static c => c.Contains("node.labels.", StringComparison.OrdinalIgnoreCase))
                ? "Node labels are not restored. Set them with \"swarmctl node update NODE --label-add KEY=VALUE\""
                : "Add a matching node or change the constraints";
            await run.Cli.Error.WriteLineAsync(
                $"Warning: service {service.Spec.Annotations.Name} is waiting for a node with {string.Join(" and ", constraints)}{before}. "
                    + $"{advice}."
            );
        }
    }

    private static bool Meets(Node node, string[] constraints) =>
        constraints.All(c => ConstraintExpression.TryParse(c, out ConstraintExpression? constraint, out _) && constraint.Matches(node));

    private static Argument<string> File() => new("file") { Description = "Path to the backup file" };

    private static Option<string?> KeyFile(string description) => new("--key-file") { Description = description, HelpName = "path" };

    private static BackupKey? Key(string? path) => string.IsNullOrEmpty(path) ? null : BackupKey.FromFile(path);

    private static void Print(Invocation run, BackupSummary backup)
    {
        var fields = new FieldList();
        fields.Add("Cluster", $"{backup.ClusterName} ({backup.ClusterId})");
        fields.Add("Log position", backup.Index.ToString(CultureInfo.InvariantCulture));
        fields.Add("Created", backup.CreatedAt.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture));
        fields.AddIfSet("By", backup.Program);
        fields.Add("Encrypted", backup.IsEncrypted ? "yes" : "no");
        fields.Add("Size", Human.Bytes(backup.Bytes));

        // In a container, .NET caps the heap at 75% of the memory limit.
        fields.Add(
            "Memory needed",
            $"{Human.Bytes(backup.RequiredMemory)}, or a container with {Human.Bytes(backup.RequiredMemory / 3 * 4)}"
        );
        fields.Add(
            "Objects",
            backup.Counts.Count == 0 ? "none" : string.Join(", ", backup.Counts.Select(static c => Human.Count(c.Value, c.Key)))
        );
        fields.Add(
            "Files",
            backup.HasData ? $"{Human.Bytes(backup.DataBytes)} from {backup.Data.Count} volumes and workspaces" : "not included"
        );
        fields.WriteTo(run.Output);
    }

    // Nodes aren't restored, so list their labels for the user to reapply. Placement constraints may depend on them.
    private static void PrintNodes(Invocation run, BackupSummary backup)
    {
        if (backup.Nodes.Count == 0)
        {
            return;
        }

        run.Output.WriteLine();
        var table = new TextTable(TextTable.ListGap, "Node ID", "Name", "Role", "Availability", "Labels");
        foreach (Node node in backup.Nodes)
        {
            IEnumerable<KeyValuePair<string, string>> labels = node.Spec?.Annotations?.Labels ?? [];
            table.Add(
                node.Id,
                Names.NodeName(node),
                Wire.Name(node.Role),
                Wire.Name(node.Spec?.Availability ?? Api.NodeSpec.Types.Availability.Active),
                string.Join(' ', labels.OrderBy(static l => l.Key, StringComparer.Ordinal).Select(static l => $"{l.Key}={l.Value}"))
            );
        }

        table.WriteTo(run.Output);
    }
}
