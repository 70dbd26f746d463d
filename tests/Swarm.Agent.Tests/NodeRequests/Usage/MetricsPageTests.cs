// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Requests;

namespace Swarm.Agent.Tests.Requests;

/// <summary>Tests how metrics are read from a page in Prometheus's format.</summary>
public sealed class MetricsPageTests
{
    [Theory]
    [InlineData("# HELP jobs 9\n# TYPE jobs gauge\njobs 1.5e1\njobs_old 100\n", 15.0, false)]
    [InlineData("jobs{queue=\"a} 9\"} 3 1700000000\r\n  jobs {queue=\"b\"}\t4", 7.0, false)]
    [InlineData("# TYPE jobs counter\njobs 3\n# TYPE other gauge\n", 3.0, true)]
    [InlineData("jobs NaN\njobs 1", double.NaN, false)]
    [InlineData("jobs{queue=\"a\" 1", double.NaN, false)]
    [InlineData("<html>jobs 3</html>\njobs", null, false)]
    public void Find_Page_AddsTheSamplesOfTheMetric(string page, double? sum, bool isCounter) =>
        Assert.Equal((sum, isCounter), MetricsPage.Find(page, "jobs"));
}
