// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.ControlApi;
using Swarm.Manager.Tests.EndToEnd;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Tests when the leader asks the CA about a certificate, and what it does with the answer. The test acts as the CA.</summary>
public sealed class RenewalInfoPollerTests
{
    private const string Host = "shop.public";
    private const string Name = HostCertificateSecrets.Prefix + Host;

    private static readonly HostStatus[] Plan = [new() { Host = Host }];

    private readonly ListLogger _log = new();
    private int _requests;

    [Theory]
    [InlineData(10, 10)]
    [InlineData(70, 70)]
    [InlineData(100, 75)]
    public async Task Poll_Window_MovesTheRenewal_ButLeavesTimeForRetries(int suggestedDay, int day)
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset start = Read(harness).Start;
        var info = new RenewalInfo { Window = (start.AddDays(suggestedDay), start.AddDays(suggestedDay + 1)) };

        await CreatePoller(harness, info).PollAsync(Plan, default);
        Secret stored = harness.State.GetByName<Secret>(Name)!;
        await CreatePoller(harness, info).PollAsync(Plan, default);
        await CreatePoller(harness, new RenewalInfo { Error = "down" }).PollAsync(Plan, default);

        Assert.Equal(day, (Read(harness).RenewAt - start).Days);
        Assert.Same(stored, harness.State.GetByName<Secret>(Name));
    }

    [Theory]
    [InlineData(7_200, "", false, "120 120 120")]
    [InlineData(1, "", false, "1 1 1")]
    [InlineData(1_000_000, "", false, "1440 1440 1440")]
    [InlineData(0, "", false, "360 360 360")]
    [InlineData(0, "unknown", false, "360 360 360")]
    [InlineData(0, "down", true, "1 2 4")]
    public async Task Poll_AsksAgainWhenTheCaSays_WithinLimits(int retryAfter, string error, bool isTransient, string minutes)
    {
        using ControlHarness harness = await StartAsync();
        var info = new RenewalInfo
        {
            RetryAfter = TimeSpan.FromSeconds(retryAfter),
            Error = error,
            IsTransient = isTransient,
        };
        RenewalInfoPoller poller = CreatePoller(harness, info);
        await poller.PollAsync(Plan, default);

        foreach (int interval in minutes.Split(' ').Select(int.Parse))
        {
            int before = _requests;
            harness.Time.Advance(TimeSpan.FromMinutes(interval, seconds: -1));
            await poller.PollAsync(Plan, default);
            Assert.Equal(before, _requests);
            harness.Time.Advance(TimeSpan.FromSeconds(1));
            await poller.PollAsync(Plan, default);
            Assert.Equal(before + 1, _requests);
        }

        Assert.Equal(error.Length > 0 ? 1 : 0, _log.Lines.Count);
    }

    [Theory]
    [InlineData(91, AcmeSettings.LetsEncrypt)]
    [InlineData(1, "https://former.example")]
    public async Task Poll_ExpiredOrFromAnotherCa_DoesNotAsk(int age, string ca)
    {
        using ControlHarness harness = await StartAsync(age, ca);

        await CreatePoller(harness, new RenewalInfo()).PollAsync(Plan, default);

        Assert.Equal(0, _requests);
    }

    [Fact]
    public async Task Poll_CertificateIsReplacedMeanwhile_IgnoresTheAnswer()
    {
        using ControlHarness harness = await StartAsync();
        DateTimeOffset now = harness.Time.GetUtcNow();
        var answer = new TaskCompletionSource<RenewalInfo>();
        Task polling = new RenewalInfoPoller(harness.Writer, (_, _, _, _) => answer.Task, harness.Time, _log).PollAsync(Plan, default);

        await IssueAsync(harness, age: 0, AcmeSettings.LetsEncrypt);
        answer.SetResult(new RenewalInfo { Window = (now.AddHours(-1), now) });
        await polling;

        Assert.Null(Read(harness).SuggestedRenewal);
    }

    private static ValidityPeriod Read(ControlHarness harness) =>
        HostCertificateSecrets.Read(harness.State.GetByName<Secret>(Name), Host)!.Value;

    private static async Task<ControlHarness> StartAsync(int age = 1, string ca = AcmeSettings.LetsEncrypt)
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        await IssueAsync(harness, age, ca);
        return harness;
    }

    private static Task IssueAsync(ControlHarness harness, int age, string ca)
    {
        string pem = TestCertificates.Create(Host, harness.Time.GetUtcNow().AddDays(-age));
        return harness.Writer.SubmitAsync("test", tx => HostCertificateSecrets.Put(tx, Name, pem, ca));
    }

    private RenewalInfoPoller CreatePoller(ControlHarness harness, RenewalInfo info) =>
        new(
            harness.Writer,
            (_, _, _, _) =>
            {
                _requests++;
                return Task.FromResult(info);
            },
            harness.Time,
            _log
        );
}
