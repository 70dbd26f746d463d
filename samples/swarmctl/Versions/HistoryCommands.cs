// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The commands <c>swarmctl service history</c> and <c>swarmctl service diff</c>.</summary>
internal static class HistoryCommands
{
    /// <summary>Creates the command that lists the specs that a service had.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <returns>The command.</returns>
    public static Command History(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var flags = new ListFlags();
        const string Description = "List the specs that a service had. The star marks the current spec";
        return cli.CreateCommand("history", Description, [id, .. flags.Symbols], async run =>
        {
            ServiceHistory history = await run.Client.Services.GetHistoryAsync(run.Get(id), run.Cancellation);
            IReadOnlyDictionary<string, string> names = await ReadNamesAsync(run, history);
            run.PrintList(flags, history.Revisions, static r => r.Number.ToString(CultureInfo.InvariantCulture), () =>
            {
                var table = new TextTable(TextTable.ListGap, "Revision", "Created", "Changes");
                ServiceRevision? before = null;
                foreach (ServiceRevision revision in history.Revisions)
                {
                    string mark = revision.Number == history.Current ? " *" : "";
                    table.Add($"{revision.Number}{mark}", Human.Ago(revision.CreatedAt, run.Now), Summarize(before, revision, names));
                    before = revision;
                }

                return table;
            });
            if (!flags.Symbols.OfType<Option>().Any(run.Result.IsSet))
            {
                new StoryWriter(run.Output, run.Now, all: true).WriteScaling(history.Scaling);
            }
        });
    }

    /// <summary>Creates the command that compares two specs of a service.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <returns>The command.</returns>
    public static Command Difference(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        Option<ulong?> from = Flag.Number("--from", "First revision, from 'service history' (default: the one before the last change)");
        Option<ulong?> to = Flag.Number("--to", "Second revision (default: the current spec)");
        const string Description = "Show the differences between two specs of a service (default: its last change)";
        return cli.CreateCommand("diff", Description, [id, from, to], async run =>
        {
            ServiceHistory history = await run.Client.Services.GetHistoryAsync(run.Get(id), run.Cancellation);
            ulong after = run.Get(to) ?? history.Current;
            ulong before = run.Get(from)
                ?? (after == history.Current ? history.Previous : history.Revisions.LastOrDefault(r => r.Number < after)?.Number ?? after);
            IReadOnlyList<SpecChange> changes = history.Compare(before, after, await ReadNamesAsync(run, history));
            foreach (SpecChange change in changes)
            {
                run.Output.WriteLine(Format(change));
            }

            if (changes.Count == 0)
            {
                await run.Cli.Error.WriteLineAsync(
                    before == after ? $"The service has only revision {after}." : $"The revisions {before} and {after} are equal.");
            }
        });
    }

    private static Task<IReadOnlyDictionary<string, string>> ReadNamesAsync(Invocation run, ServiceHistory history) =>
        ReferenceNames.ReadAsync(run, history.Revisions.Select(static r => r.Spec?.Task));

    private static string Summarize(ServiceRevision? before, ServiceRevision revision, IReadOnlyDictionary<string, string> names) =>
        before?.Spec is null || revision.Spec is null
            ? ""
            : string.Join("; ", SpecDifference.Between(before.Spec, revision.Spec, names).Select(Format));

    private static string Format(SpecChange change) => change switch
    {
        { Before: null } => $"{change.Path}: added {change.After}",
        { After: null } => $"{change.Path}: removed {change.Before}",
        _ => $"{change.Path}: {change.Before} -> {change.After}",
    };
}
