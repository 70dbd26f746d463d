// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Agent.Internal;
using Swarm.Agent.Requests;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Tests.Requests;

/// <summary>Tests reading metrics in the Prometheus text format.</summary>
public sealed class MetricsEndpointTests
{
    [Theory]
    [InlineData("# HELP jobs 9\n# TYPE jobs gauge\njobs 1.5e1\njobs_old 100\n", 15.0, false)]
    [InlineData("jobs{queue=\"a} 9\"} 3 1700000000\r\n  jobs {queue=\"b\"}\t4", 7.0, false)]
    [InlineData("# TYPE jobs counter\njobs 3\n# TYPE other gauge\n", 3.0, true)]
    [InlineData("jobs +Inf", double.PositiveInfinity, false)]
    [InlineData("jobs -Inf", double.NegativeInfinity, false)]
    [InlineData("jobs{a=\"0\"} 30\njobs{a=\"1\"} -20\njobs{a=\"2\"} 20", -20.0, false)]
    [InlineData("jobs NaN\njobs 1", double.NaN, false)]
    [InlineData("jobs{queue=\"a\" 1", double.NaN, false)]
    [InlineData("<html>jobs 3</html>\njobs", null, false)]
    public void Find_Page_AddsTheSamplesOfTheMetric(string page, double? sum, bool isCounter) =>
        Assert.Equal((sum, isCounter), MetricsEndpoint.Find(page, "jobs"));

    [Theory]
    [InlineData("jobs{queue=\"mail\"}", 3.0)]
    [InlineData("jobs{queue=\"mail\",host=\"b\"}", 2.0)]
    [InlineData("jobs{queue=\"none\"}", null)]
    public void Find_MetricWithLabels_AddsOnlyTheirSamples(string metric, double? sum) =>
        Assert.Equal(
            sum,
            MetricsEndpoint
                .Find("jobs{queue=\"mail\"} 1\njobs{host=\"b\",queue=\"mail\"} 2\njobs{old_queue=\"mail\"} 4\njobs 8", metric)
                .Sum
        );

    [Theory]
    [InlineData("http://[fe80::1]/")]
    [InlineData("http://169.254.169.254/")]
    [InlineData("http://[::ffff:169.254.169.254]/")]
    public async Task Read_LinkLocalAddress_IsRejected(string url) =>
        Assert.Contains(
            "link-local",
            (await Assert.ThrowsAsync<HttpRequestException>(() => MetricsEndpoint.ReadAsync(url, null, CancellationToken.None))).Message
        );

    [Fact]
    public async Task Measure_CancellationCallbackThrows_ReportsTheTimeout()
    {
        var time = new FakeTimeProvider();
        Mailbox mailbox = new ThreadPoolMailboxFactory(time).Create("agent");
        var registered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<double> ReadDepthAsync(CancellationToken token)
        {
            token.Register(static () => throw new InvalidOperationException("broken"));
            registered.SetResult();
            return new TaskCompletionSource<double>().Task;
        }

        var usage = new UsageReporter(new SwarmAgentOptions(), static () => [], mailbox, NullLogger.Instance);
        var meter = new LoadMeter(
            new Dictionary<string, (Func<CancellationToken, Task<double>>, Mailbox)> { ["depth"] = (ReadDepthAsync, mailbox) },
            usage,
            static () => [],
            time
        );
        Task<List<ServiceLoad>> measured = meter.MeasureAsync([new ScaledService { Metrics = { "depth" } }], CancellationToken.None);
        await registered.Task.WaitAsync(TestLimits.Hang);

        time.Advance(TimeSpan.FromMinutes(1));

        Assert.StartsWith("no response within", (await measured)[0].Values[0].Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Measure_PageWithTotals_ReportsGaugesRatesAndErrors()
    {
        var time = new FakeTimeProvider();
        var usage = new UsageReporter(
            new SwarmAgentOptions(),
            static () => [],
            new ThreadPoolMailboxFactory(time).Create("agent"),
            NullLogger.Instance
        );
        var meter = new LoadMeter(new Dictionary<string, (Func<CancellationToken, Task<double>>, Mailbox)>(), usage, static () => [], time)
        {
            IsManager = true,
        };
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var service = new ScaledService { MetricsEndpoint = $"http://{server.LocalEndpoint}/m", Metrics = { "jobs", "calls_total" } };

        Assert.Equal(["3"], await MeasureAsync("200 OK", "jobs 3\ncalls_total 100\n"));
        Assert.Equal(
            [$"metrics endpoint {service.MetricsEndpoint} does not expose this metric", "8"],
            await MeasureAsync("200 OK", "calls_total 140\n")
        );
        Assert.Equal(["3", "-1"], await MeasureAsync("200 OK", "jobs 3\ncalls_total -1\n"));
        Assert.All(await MeasureAsync("503 Busy", "jobs 0\n"), static error => Assert.Contains("503 (Busy)", error));

        async Task<string[]> MeasureAsync(string status, string page)
        {
            time.Advance(TimeSpan.FromSeconds(5));
            Task<List<ServiceLoad>> measured = meter.MeasureAsync([service], CancellationToken.None);
            using TcpClient client = await server.AcceptTcpClientAsync().WaitAsync(TestLimits.Hang);
            using var request = new StreamReader(client.GetStream());
            Assert.Equal("GET /m HTTP/1.1", await request.ReadLineAsync());
            await client
                .GetStream()
                .WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: {page.Length}\r\n\r\n{page}"));
            return
            [
                .. Assert
                    .Single(await measured)
                    .Values.Select(static v => v.Error.Length > 0 ? v.Error : FormattableString.Invariant($"{v.Value}")),
            ];
        }
    }
}
