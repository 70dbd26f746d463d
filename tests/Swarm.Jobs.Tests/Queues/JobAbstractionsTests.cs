// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Checks that the abstractions agree with the host, whose code they cannot reference.</summary>
public sealed class JobAbstractionsTests
{
    [Fact]
    public void JobId_AcceptsTheSameKindsAndKeysAsTheLeader()
    {
        int[] lengths = [ClaimLimits.MaxNameLength, ClaimLimits.MaxNameLength + 1, ClaimLimits.MaxKeyLength, ClaimLimits.MaxKeyLength + 1];
        string[] texts = ["", "A-1_b.c", "a/b", "a\n", "a\ud83d", "\ud83d\ude00", .. lengths.Select(static n => new string('a', n))];

        foreach (string text in texts)
        {
            Assert.Equal(ClaimIds.IsValidKey(text), Record.Exception(() => JobId.Create("mail", text)) is null);
            Assert.Equal(ClaimIds.IsValidName(WorkKind.Job, text), Record.Exception(() => JobId.Create(text, "id")) is null);
        }
    }

    [Fact]
    public async Task ResultsCheckpointsAndDelays_HaveTheSameLimitsAsTheLeader()
    {
        var attempt = new JobAttempt();
        string longest = new('a', ClaimLimits.MaxResultBytes);

        attempt.SetResultText(longest);
        await attempt.SaveCheckpointAsync(longest);

        Assert.Throws<PermanentJobException>(() => attempt.SetResultText(longest + "a"));
        await Assert.ThrowsAsync<ArgumentException>(() => attempt.SaveCheckpointAsync(longest + "a"));
        Assert.Equal(ClaimLimits.MaxDelay, new JobDeferredException(ClaimLimits.MaxDelay).Delay);
        Assert.Throws<ArgumentOutOfRangeException>(() => new JobDeferredException(ClaimLimits.MaxDelay + TimeSpan.FromTicks(1)));
    }

    [Fact]
    public async Task LoneSurrogate_InAResultCheckpointOrHeader_IsRefused()
    {
        const string Cut = "a\uD83D";

        foreach (JobAttempt attempt in (JobAttempt[])[new(), new HostedAttempt()])
        {
            Assert.Throws<PermanentJobException>(() => attempt.SetResultText(Cut));
            await Assert.ThrowsAsync<ArgumentException>(() => attempt.SaveCheckpointAsync(Cut));
        }

        Assert.Throws<PermanentJobException>(static () => new HostedAttempt().SetResult((7, Cut)));
        Assert.Throws<ArgumentException>(static () => HeaderCodec.Write(new Dictionary<string, string> { [Cut] = "b" }));
        Assert.Throws<ArgumentException>(static () => HeaderCodec.Write(new Dictionary<string, string> { ["b"] = Cut }));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(ClaimLimits.MaxScheduleIdLength + 1)]
    public void ScheduleId_OfAnInvalidLength_IsRefusedWithItsOwnLimit(int length)
    {
        ScheduleParser.CheckId(new string('a', ClaimLimits.MaxScheduleIdLength));

        ArgumentException error = Assert.Throws<ArgumentException>(() => ScheduleParser.CheckId(new string('a', length)));

        MessageAssert.Mentions(error.Message, "1 to 200");
    }

    [Fact]
    public void Result_InAUnitTest_HasTheSameJsonAsOnAHost()
    {
        JobAttempt[] attempts = [new(), new HostedAttempt()];

        foreach (JobAttempt attempt in attempts)
        {
            attempt.SetResult((7, "<a>"));
            Assert.Equal("""{"Item1":7,"Item2":"<a>"}""", attempt.Result.Text);
            Assert.Equal((7, "<a>"), attempt.Result.Read<(int, string)>());
        }
    }

    [Fact]
    public void Result_OnAHost_RestoresReadOnlyMembers()
    {
        var attempt = new HostedAttempt();

        attempt.SetResult(new Invoice { Amounts = { 7 } });

        Assert.Equal(7, Assert.Single(attempt.Result.Read<Invoice>()!.Amounts));
    }

    private sealed class Invoice
    {
        public List<int> Amounts { get; } = [];
    }
}
