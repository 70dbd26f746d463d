// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Writes the output of <c>service why</c> and <c>task why</c>.</summary>
/// <param name="all">True to print every slot and node; false to collapse identical slots and truncate long lists.</param>
internal sealed class ExplanationWriter(TextWriter output, DateTimeOffset now, bool all)
{
    private const int MaxNodes = 10;
    private const int MaxNames = 5;
    private const int MaxDecisions = 5;

    /// <summary>Converts a service's status explanation for JSON and template output.</summary>
    /// <returns>The explanation as a protobuf struct.</returns>
    public static Struct ToStruct(ServiceExplanation story) =>
        Structs.Of(
            ("service", Structs.Text(story.Progress.Name)),
            ("phase", Structs.Text(Wire.Name(story.Progress.Phase))),
            ("desired", Value.ForNumber(story.Progress.Desired)),
            ("running", Value.ForNumber(story.Progress.Running)),
            ("summary", Structs.Text(story.Summary)),
            ("advice", Structs.Text(story.Advice)),
            ("slots", Structs.List(story.Slots, ToStruct)),
            ("missingNodes", Structs.List(story.MissingNodes, ToStruct)),
            ("portProblems", Value.ForList([.. story.PortProblems.Select(Structs.Text)])),
            ("nodeProblems", Value.ForList([.. story.NodeProblems.Select(Structs.Text)])),
            ("data", Value.ForList([.. story.Data.Select(Structs.Text)])),
            ("scheduleProblem", Structs.Text(story.Schedule.Problem)),
            ("plannedRuns", Value.ForList([.. story.Schedule.History.Select(BatchJobSchedule.Describe).Select(Structs.Text)])),
            ("scalingProblem", Structs.Text(story.Scaling.Problem)),
            ("scalingDecisions", Structs.List(story.Scaling.Decisions, ToStruct))
        );

    /// <summary>Converts a slot's status explanation for JSON and template output.</summary>
    /// <returns>The explanation as a protobuf struct.</returns>
    public static Struct ToStruct(SlotExplanation story) =>
        Structs.Of(
            ("name", Structs.Text(story.Name)),
            ("task", Structs.Text(story.TaskId)),
            ("condition", Structs.Text(Wire.Name(story.Condition))),
            ("summary", Structs.Text(story.Summary)),
            ("since", Structs.Time(story.Since)),
            ("advice", Structs.Text(story.Advice)),
            ("nodes", Structs.List(story.IneligibleNodes, ToStruct)),
            ("earlierTasks", Structs.List(story.Attempts, ToStruct))
        );

    /// <summary>Prints an explanation of a service's status.</summary>
    public void Write(ServiceExplanation story)
    {
        WriteLine($"{story.Progress.Name}: {story.Summary}.");
        WriteAdvice(story.Advice);
        foreach (string problem in story.PortProblems.Concat(story.NodeProblems))
        {
            WriteLine($"Problem: {problem}.");
        }

        foreach (string data in story.Data)
        {
            WriteLine($"Data: {data}.");
        }

        WriteScaling(story.Scaling);
        WriteSchedule(story.Schedule);
        foreach (IGrouping<string, SlotExplanation> group in story.Slots.GroupBy(KeyOf))
        {
            SlotExplanation[] slots = [.. group];
            bool isHealthy = slots[0] is { Condition: SlotCondition.Running or SlotCondition.Completed, Attempts.Count: 0 };
            if (isHealthy && slots.Length > 1)
            {
                output.WriteLine();
                WriteLine($"{Join([.. slots.Select(static s => s.Name)], MaxNames)} have no problems.");
                continue;
            }

            output.WriteLine();
            Write(slots[0]);
            if (slots.Length > 1)
            {
                WriteLine($"The same applies to {Join([.. slots.Skip(1).Select(static s => s.Name)], MaxNames)}.");
            }
        }

        if (story.MissingNodes.Count > 0)
        {
            output.WriteLine();
            WriteLine("These nodes have no task for the service:");
            WriteNodes(story.MissingNodes);
        }
    }

    /// <summary>Prints the current autoscaling problem and recent scaling decisions, if any.</summary>
    /// <param name="scaling">The service's autoscaling status.</param>
    public void WriteScaling(ScalingStatus scaling)
    {
        if (scaling.Problem.Length > 0)
        {
            WriteLine($"Autoscaling problem ({Human.Ago(scaling.ProblemSince, now)}): {scaling.Problem}.");
        }

        if (scaling.Decisions.Count > 0)
        {
            output.WriteLine();
            WriteLine("Autoscaling history:");
        }

        foreach (ScalingDecision decision in scaling.Decisions.TakeLast(all ? int.MaxValue : MaxDecisions))
        {
            WriteLine($"  {Human.Ago(decision.DecidedAt, now)}, from {decision.FromReplicas} to {decision.ToReplicas}: {decision.Reason}.");
        }
    }

    /// <summary>Prints an explanation of a slot's status.</summary>
    public void Write(SlotExplanation story)
    {
        string since = story.Since is { } start ? $" (for {Human.FormatDuration(now - start).ToLowerInvariant()})" : "";
        WriteLine($"{story.Name} {story.Summary}{since}{(story.IneligibleNodes.Count > 0 ? ":" : ".")}");
        WriteNodes(story.IneligibleNodes);
        if (story.Attempts.Count > 0)
        {
            WriteLine("Previous tasks:");
        }

        foreach (SlotAttempt attempt in story.Attempts)
        {
            string when = attempt.At is { } end ? Human.FormatDuration(now - end) + " ago: " : "";
            string count = attempt.Count > 1 ? string.Create(CultureInfo.InvariantCulture, $" ({attempt.Count} times)") : "";
            WriteLine($"  {when}{attempt.Text}{count}");
        }

        WriteAdvice(story.Advice);
    }

    private static Struct ToStruct(ScalingDecision decision) =>
        Structs.Of(
            ("time", Structs.Time(decision.DecidedAt?.ToDateTimeOffset())),
            ("from", Value.ForNumber(decision.FromReplicas)),
            ("to", Value.ForNumber(decision.ToReplicas)),
            ("reason", Structs.Text(decision.Reason))
        );

    private static Struct ToStruct(IneligibleNode obstacle) =>
        Structs.Of(
            ("node", Structs.Text(obstacle.Node)),
            ("reason", Structs.Text(Wire.Name(obstacle.Reason))),
            ("text", Structs.Text(obstacle.Text))
        );

    private static Struct ToStruct(SlotAttempt attempt) =>
        Structs.Of(
            ("task", Structs.Text(attempt.TaskId)),
            ("end", Structs.Text(attempt.Text)),
            ("time", Structs.Time(attempt.At)),
            ("count", Value.ForNumber(attempt.Count))
        );

    private static string Join(IReadOnlyList<string> names, int max)
    {
        if (names.Count == 1)
        {
            return names[0];
        }

        int shown = names.Count > max ? max : names.Count - 1;
        string last = names.Count > max ? string.Create(CultureInfo.InvariantCulture, $"{names.Count - max} more") : names[^1];
        return $"{string.Join(", ", names.Take(shown))} and {last}";
    }

    // Slots with the same key are printed as one entry. Healthy slots with no earlier tasks differ only by node, so they share a key.
    private string KeyOf(SlotExplanation story)
    {
        string[] texts = [story.Summary, .. story.IneligibleNodes.Select(static o => o.Text), .. story.Attempts.Select(static a => a.Text)];
        if (all)
        {
            return story.Name;
        }

        if (story is { Condition: SlotCondition.Running or SlotCondition.Completed, Attempts.Count: 0 })
        {
            return story.Condition.ToString();
        }

        return string.Join('\n', texts);
    }

    private void WriteSchedule(ScheduleStatus schedule)
    {
        if (schedule.Problem.Length > 0)
        {
            WriteLine($"Schedule problem: {schedule.Problem}.");
        }

        if (schedule.History.Count > 0)
        {
            output.WriteLine();
            WriteLine("Recent occurrences:");
        }

        foreach (ScheduleOccurrence entry in schedule.History.TakeLast(all ? int.MaxValue : MaxDecisions))
        {
            WriteLine($"  {BatchJobSchedule.Describe(entry)}.");
        }
    }

    private void WriteNodes(IReadOnlyList<IneligibleNode> nodes)
    {
        int shown = all ? nodes.Count : MaxNodes;
        foreach (IneligibleNode node in nodes.Take(shown))
        {
            WriteLine($"  {node.Node}: {node.Text}");
        }

        if (nodes.Count > shown)
        {
            WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {nodes.Count - shown} more nodes: use --all to see them"));
        }
    }

    private void WriteAdvice(string advice)
    {
        if (advice.Length > 0)
        {
            WriteLine($"What to do: {advice}.");
        }
    }

    // Sanitize the text, because task errors come from other machines.
    private void WriteLine(string text) => output.WriteLine(UntrustedText.Sanitize(text));
}
