// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Runtime.Docker.Logs;

namespace Swarm.Runtime.Docker.Tests.Logs;

public sealed class LogRotationTests
{
    // 10,000 short lines per second fill a file in 27 seconds.
    [Theory]
    [InlineData(60, 27, 1)]
    [InlineData(60, 2, 0)] // The task was blocked for a moment.
    [InlineData(0, 27, 0)] // The task was silent, and the reader was waiting for it.
    public void MayHaveSkipped_Gap_IsReportedOnlyIfItCouldHideAFile(int lagSeconds, int gapSeconds, int expected)
    {
        var options = new Dictionary<string, string> { ["max-size"] = "20m" };
        var rotation = new LogRotation(new LogConfig { Type = LogRotation.JsonDriver, Config = options });
        DateTimeOffset time = DateTimeOffset.UnixEpoch;
        int notices = 0;
        for (int i = 0; i < 40_000; i++)
        {
            time += i == 20_000 ? TimeSpan.FromSeconds(gapSeconds) : TimeSpan.FromMicroseconds(100);
            var line = new TaskLogLine(time, LogStream.Stdout, "y"u8.ToArray());
            notices += rotation.MayHaveSkipped(line, time.AddSeconds(lagSeconds)) ? 1 : 0;
        }

        Assert.Equal(expected, notices);
    }
}
