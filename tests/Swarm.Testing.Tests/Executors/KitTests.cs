// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Executors;

/// <summary>Tests the kit itself: the coverage and names of its cases.</summary>
public sealed class KitTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Walks_Together_CoverEveryPairOfCallsInEveryPhase(bool adopts)
    {
        var seen = new HashSet<(Phase, CallerAction?, CallerAction)>();
        foreach (CallerAction[] walk in CallOrderCoverage.CreateSequences(adopts))
        {
            Phase phase = Phase.New;
            CallerAction? last = null;
            foreach (CallerAction move in walk)
            {
                Assert.NotEqual(CallOutcomeKind.None, CallOrderRules.Expected(phase, move));
                seen.Add((phase, last, move));
                phase = CallOrderRules.After(phase, move);
                last = move;
            }
        }

        foreach ((Phase phase, CallerAction? last, CallerAction _) in seen.ToArray())
        {
            foreach (CallerAction next in CallOrderRules.Allowed(phase, adopts))
            {
                Assert.Contains((phase, last, next), seen);
            }
        }
    }

    [Fact]
    public void Cases_HaveUniqueNamesAndDescriptions()
    {
        IReadOnlyList<ConformanceCase> cases = new ExecutorConformance(new ModelTarget(Fault.None)).Cases;
        Assert.Equal(cases.Count, cases.Select(static one => one.Name).Distinct(StringComparer.Ordinal).Count());
        Assert.All(cases, static one => Assert.Matches("^[A-Za-z0-9_]+$", one.Name));
        Assert.All(cases, static one => Assert.EndsWith(".", one.Description));
    }

    [Fact]
    public void Cases_WithoutExitCodes_TestOnlySuccessAndError() =>
        Assert.Equal(
            ["Exit_0_IsReported", "Exit_1_IsReported", "Exit_WhileWaiting_EndsTheWait"],
            new ExecutorConformance(new ModelTarget(Fault.None, ConformanceFeatures.Completion))
                .Cases.Select(static one => one.Name)
                .Where(static name => name.StartsWith("Exit_", StringComparison.Ordinal))
        );

    [Fact]
    public void Cases_OfFewFeatures_ExcludeOtherCases()
    {
        string[] few = [.. new ExecutorConformance(new FolderTarget()).Cases.Select(static one => one.Name)];
        Assert.DoesNotContain(few, static name => name.StartsWith("Logs_", StringComparison.Ordinal));
        Assert.Contains(few, static name => name.StartsWith("Crash_", StringComparison.Ordinal));
    }
}
