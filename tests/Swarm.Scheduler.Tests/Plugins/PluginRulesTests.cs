// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler.Tests;

/// <summary>An invalid plugin list is detected when the scheduler is created.</summary>
public sealed class PluginRulesTests
{
    public static TheoryData<string, string> Mistakes =>
        new()
        {
            { "Cheap Nodes", "has the invalid name \"Cheap Nodes\"; use 1 to 63 lowercase letters, digits and hyphens" },
            { "", "has the invalid name \"\"" },
            { "binpack", "the name \"binpack\" of plugin TestScore is already used" },
            { "ready", "the name \"ready\" of plugin" },
        };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void Options_InvalidOrUsedName_IsRejected(string name, string error) =>
        Assert.Contains(error, Reject(new TestScore(static _ => 0, name: name)), StringComparison.Ordinal);

    [Theory]
    [InlineData(0)]
    [InlineData(1001)]
    public void Options_WeightOutOfRange_IsRejected(int weight) =>
        Assert.Contains(
            $"the invalid weight {weight}; use a weight from 1 to 1000",
            Reject(new TestScore(static _ => 0, weight)),
            StringComparison.Ordinal
        );

    [Fact]
    public void Options_PluginThatDoesNothing_IsRejected() =>
        Assert.Contains("the plugin Idle has no effect; implement IFilterPlugin", Reject(new Idle()), StringComparison.Ordinal);

    [Fact]
    public void Options_NullPlugin_IsRejected() => Assert.Contains("the list contains null", Reject(null!), StringComparison.Ordinal);

    [Fact]
    public void WithPlugins_Options_DoNotChange()
    {
        var options = new PlacementOptions { FailureThreshold = 7 };

        PlacementOptions more = options.WithPlugins([new TestScore(static _ => 0)]);

        Assert.Equal(PlacementPlugins.Default, options.Plugins);
        Assert.Equal((7, "test"), (more.FailureThreshold, more.Plugins[^1].Name));
    }

    private static string Reject(IPlacementPlugin plugin) =>
        Assert.Throws<ArgumentException>(() => new PlacementQueue(new PlacementOptions().WithPlugins([plugin]))).Message;

    private sealed class Idle : IPlacementPlugin
    {
        public string Name => "idle";
    }
}
