// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging.Testing;
using Swarm.Api;
using Swarm.Runtime.Docker.Logs;
using Swarm.Runtime.Docker.Tests.Engine;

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

    [Theory]
    [InlineData("""{"Type":"json-file","Config":{"max-size":"1m"}}""", 1)]
    [InlineData("""{"Type":"local","Config":{"max-file":"1"}}""", 1)]
    [InlineData("""{"Type":"json-file","Config":{"max-size":"1m","max-file":"2"}}""", 0)]
    [InlineData("""{"Type":"json-file","Config":{}}""", 0)]
    [InlineData("""{"Type":"local","Config":{}}""", 0)]
    public async Task Start_LogWithOneFile_LogsOneWarning(string logConfig, int warnings)
    {
        string inspection = OneContainer
            .Inspection(OneContainer.Running)
            .Replace("\"Memory\":0", $"\"LogConfig\":{logConfig}", StringComparison.Ordinal);
        await using var fake = new FakeEngine(call => call.Path == "/events" ? call.HangAsync() : call.JsonAsync(inspection));
        var log = new FakeLogger<DockerExecutor>();
        await using var executor = new DockerExecutor(fake.Options(), logger: log);

        for (int i = 0; i < 2; i++)
        {
            await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
            var error = await Assert.ThrowsAsync<TaskControllerException>(() =>
                controller.StartAsync(TestContext.Current.CancellationToken)
            );
            Assert.Equal(TaskControllerErrorKind.AlreadyStarted, error.Kind);
        }

        Assert.Equal(warnings, log.Collector.GetSnapshot().Count(static line => line.Id.Name == nameof(DockerLog.LogKeepsOneFile)));
    }
}
