// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests;

public sealed class RateLimitedLoggerFactoryTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly LogRecorder _lines = new();
    private readonly ILoggerFactory _inner;
    private readonly ILogger _logger;

    public RateLimitedLoggerFactoryTests()
    {
        _inner = LoggerFactory.Create(b => b.AddProvider(_lines));
        _logger = new RateLimitedLoggerFactory(_inner, _time).CreateLogger("node");
    }

    public void Dispose()
    {
        _inner.Dispose();
        _lines.Dispose();
    }

    /// <summary>A manager from another cluster once connected 18 times per second, and every attempt logged a line.</summary>
    [Fact]
    public void LineOfEachSecond_DuringADay_IsWrittenSeldom_AndOthersAppear()
    {
        for (int second = 0; second < 24 * 60 * 60; second++)
        {
            HostingLog.NotDiscovered(_logger, "always the same");
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        HostingLog.NotDiscovered(_logger, "another reason");

        int count = _lines.Lines.Count(static l => l.Contains("always the same", StringComparison.Ordinal));
        Assert.InRange(count, 100, 160);
        Assert.Contains(_lines.Lines, static l => l.Contains("logged only once every 10 minutes", StringComparison.Ordinal));
        Assert.Contains(_lines.Lines, static l => l.Contains("another reason", StringComparison.Ordinal));
    }

    [Fact]
    public void RejectedCertificates_WithDifferentSubjects_ShareOneLimit()
    {
        for (int i = 0; i < 100; i++)
        {
            RpcServerLog.CertificateRejected(_logger, $"CN=forged{i}", "unknown issuer");
        }

        Assert.Equal(LogRateLimiter.Burst, _lines.Lines.Count(static l => l.Contains("CN=forged", StringComparison.Ordinal)));
    }
}
