// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service history</c> and <c>swarmctl service diff</c> commands.</summary>
internal static class HistoryCommands
{
    /// <summary>Creates the command that lists a service's revisions.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command History(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var flags = new ListFlags();
        const string Description = "List a service's revisions. An asterisk marks the current one";
        return cli.CreateCommand("history", Description, [id, .. flags.Symbols], async run =>
        {
            ServiceHistory history = await run.Client.Services.GetHistoryAsync(run.Get(id), run.Cancellation);
            IReadOnlyDictionary<string, string> names = await ReadNamesAsync(run, history);
            run.PrintList(
                flags,
                history.Revisions,
                static r => r.Number.ToString(CultureInfo.InvariantCulture),
                () =>
                {
                    var table = new TextTable(TextTable.ListGap, "Revision", "Created", "By", "Changes");
                    ServiceRevision? before = null;
                    foreach (ServiceRevision revision in history.Revisions)
                    {
                        // A change made after a rollback is based on the restored revision, not the preceding one.
                        before = history.Revisions.FirstOrDefault(r => r.Number == revision.BasedOn) ?? before;
                        string mark = revision.Number == history.Current ? " *" : "";
                        string by =
                            revision.RestoredBy.Length == 0
                                ? revision.Author
                                : $"{revision.Author}; restored by {revision.RestoredBy}".TrimStart(';', ' ');
                        table.Add(
                            $"{revision.Number}{mark}",
                            Human.Ago(revision.CreatedAt, run.Now),
                            by,
                            Summarize(before, revision, names)
                        );
                        before = revision;
                    }

                    return table;
                }
            );
            if (!flags.Symbols.OfType<Option>().Any(run.Result.IsSet))
            {
                new ExplanationWriter(run.Output, run.Now, all: true).WriteScaling(history.Scaling);
            }
        });
    }

    /// <summary>Creates the command that compares two revisions of a service.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command Diff(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        Option<ulong?> from = Flag.Number("--from", "First revision, from 'service history' (default: the one before the last change)");
        Option<ulong?> to = Flag.Number("--to", "Second revision (default: the current spec)");
        const string Description = "Show the differences between two revisions of a service (default: its last change)";
        return cli.CreateCommand("diff", Description, [id, from, to], async run =>
        {
            ServiceHistory history = await run.Client.Services.GetHistoryAsync(run.Get(id), run.Cancellation);
            ulong after = run.Get(to) ?? history.Current;
            ulong previous =
                after == history.Current ? history.Previous : history.Revisions.LastOrDefault(r => r.Number < after)?.Number ?? after;
            ulong before = run.Get(from) ?? previous;
            if (run.Get(from) is null && run.Get(to) is null && before > after)
            {
                (before, after) = (after, before);
                await run.Cli.Error.WriteLineAsync($"This change, from revision {before} to {after}, was rolled back:");
            }

            IReadOnlyList<SpecChange> changes = history.Compare(before, after, await ReadNamesAsync(run, history));
            foreach (SpecChange change in changes)
            {
                run.Output.WriteLine(Format(change.Path, WithRanges(change, history.Get(before), history.Get(after))));
            }

            if (changes.Count == 0)
            {
                await run.Cli.Error.WriteLineAsync(
                    before == after ? $"The service has only revision {after}." : $"Revisions {before} and {after} are identical."
                );
            }
        });
    }

    private static Task<IReadOnlyDictionary<string, string>> ReadNamesAsync(Invocation run, ServiceHistory history) =>
        ReferenceNames.ReadAsync(run, history.Revisions.Select(static r => r.Spec?.Task));

    private static string Summarize(ServiceRevision? before, ServiceRevision revision, IReadOnlyDictionary<string, string> names) =>
        before?.Spec is null || revision.Spec is null
            ? ""
            : string.Join(
                "; ",
                SpecDifference.Between(before.Spec, revision.Spec, names).Select(c => Format(c.Name, WithRanges(c, before, revision)))
            );

    // An autoscaled revision stores the minimum replica count rather than the actual count, so show the range.
    private static SpecChange WithRanges(SpecChange change, ServiceRevision before, ServiceRevision after) =>
        change.Path == "replicated.replicas"
            ? change with
            {
                Before = ScalingFlags.FindRange(before.Spec) ?? change.Before,
                After = ScalingFlags.FindRange(after.Spec) ?? change.After,
            }
            : change;

    private static string Format(string name, SpecChange change) =>
        change switch
        {
            { Before: null } => $"{name}: added {change.After}",
            { After: null } => $"{name}: removed {change.Before}",
            _ => $"{name}: {change.Before} -> {change.After}",
        };
}
