// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Swarm.Jobs.Tests;

/// <summary>Tests leader-only work in an application. <see cref="LeaseSimulationTests"/> covers multiple nodes.</summary>
public sealed class AddLeaderOnlyTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly WorkHost _host;

    public AddLeaderOnlyTests() => _host = new WorkHost(_temporary.At("state"));

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Work_RunsWithAGrowingTerm_AndEndsWithTheHost()
    {
        long first = await RunAsync();
        long second = await RunAsync();

        Assert.True(second > first, $"term {second} after term {first}");
        Assert.DoesNotContain(_host.Lines, static l => l.Contains("ignoring", StringComparison.Ordinal));
        Assert.Equal(2, _host.Lines.Count(static l => l.Contains("stopping the leader-only work invoices", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Work_ThatFails_IsLogged() =>
        await _host.RunAsync(
            static node => node.AddLeaderOnly<Unreliable>(),
            _ =>
                Eventually.TrueAsync(() =>
                    _host.Lines.Any(static l =>
                        l.Contains("unreliable' failed", StringComparison.Ordinal) && l.Contains("no paper", StringComparison.Ordinal)
                    )
                )
        );

    [Fact]
    public void SameName_Twice_IsRejected()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode(static _ => { }).AddLeaderOnly<Invoices>("invoices");

        Assert.Throws<ArgumentException>(() => node.AddLeaderOnly<Unreliable>("Invoices"));
        Assert.Throws<ArgumentException>(() => node.AddLeaderOnly<Unreliable>(""));
    }

    [Fact]
    public void MoreNames_ThanOneJobCanContain_AreRejected()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode(static _ => { });
        for (int i = 0; i < ClaimLimits.MaxOffers; i++)
        {
            node.AddLeaderOnly<Invoices>($"invoices {i}");
        }

        Assert.Throws<InvalidOperationException>(() => node.AddLeaderOnly<Invoices>("more invoices"));
    }

    [Theory]
    [InlineData(5.9)]
    [InlineData(15.1)]
    public void LeaseDuration_OutOfRange_IsRejected(double seconds)
    {
        var options = new LeaseOptions { Duration = TimeSpan.FromSeconds(seconds) };

        Assert.Contains("between 6 and 15", new LeaseOptions.Validator().Validate(null, options).FailureMessage, StringComparison.Ordinal);
    }

    private async Task<long> RunAsync()
    {
        string term = "";
        await _host.RunAsync(static node => node.AddLeaderOnly<Invoices>("invoices"), async _ => term = await _host.NextReportAsync());
        return long.Parse(term, System.Globalization.CultureInfo.InvariantCulture);
    }

    private sealed class Invoices(LeaderContext term, BlockingCollection<string> reports) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            reports.Add($"{term.FencingToken}", CancellationToken.None);
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stoppingToken);
        }
    }

    private sealed class Unreliable : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => throw new InvalidOperationException("no paper");
    }
}
