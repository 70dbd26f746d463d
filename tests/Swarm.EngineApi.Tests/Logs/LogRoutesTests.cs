// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Text;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Logs;

/// <summary>Reads the output of in-process tasks.</summary>
public sealed class LogRoutesTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task ServiceLogs_Follow_ContainTheLinesOfLaterTasks()
    {
        EngineApp app = await _kit.StartManagerAsync();
        ServiceHandle service = await CreateServiceAsync(app);

        using HttpResponseMessage response = await app.OpenAsync(
            "/v1.50/services/printer/logs?stdout=1&stderr=1&details=1&follow=1&tail=all"
        );
        Assert.Equal("application/vnd.docker.multiplexed-stream", response.Content.Headers.ContentType?.ToString());
        await using Stream logs = await response.Content.ReadAsStreamAsync(Cancellation);
        (int Stream, string Text)[] first = [await ReadFrameAsync(logs), await ReadFrameAsync(logs)];
        await app.Node.Client.Services.EditAsync(service.Id, static spec => spec.Replicated.Replicas = 2, Cancellation);
        (int Stream, string Text)[] second = [await ReadFrameAsync(logs), await ReadFrameAsync(logs)];

        ClusterTask[] tasks = [.. app.Node.Manager!.Writer.Committed.TasksByService(service.Id)];
        Assert.Equal(2, tasks.Length);
        foreach ((ClusterTask task, (int Stream, string Text)[] lines) in tasks.Zip([first, second]))
        {
            string details =
                $"com.docker.swarm.node.id={app.Node.NodeId},com.docker.swarm.service.id={service.Id},"
                + $"com.docker.swarm.task.id={task.Id}";
            Assert.Equal([(1, $"{details} started\n"), (2, $"{details} no input\n")], lines);
        }
    }

    [Fact]
    public async Task TaskLogs_OfAnOlderClient_EndAfterTheLastLine()
    {
        EngineApp app = await _kit.StartManagerAsync();
        ServiceHandle service = await CreateServiceAsync(app);
        await Eventually.TrueAsync(() => app.Place.RunningWork == 1);
        ClusterTask task = app.Node.Manager!.Writer.Committed.TasksByService(service.Id).Single();

        EngineResponse logs = await app.GetAsync($"/v1.41/tasks/{task.Id}/logs?stdout=1&tail=5");

        Assert.Equal("application/vnd.docker.raw-stream", logs.Headers["Content-Type"]);
        Assert.Equal("\u0001\0\0\0\0\0\0\bstarted\n", logs.Body);
    }

    [Theory]
    [InlineData("/services/web/logs", 500, "Bad parameters: you must choose at least one stream")]
    [InlineData("/services/web/logs?stdout=1&tail=x", 500, "tail value must be a positive integer or \"all\"")]
    [InlineData("/services/web/logs?stdout=1&tail=-1", 500, "negative tail values not supported")]
    [InlineData(
        "/services/web/logs?stdout=1&since=1m",
        500,
        "could not parse since timestamp: strconv.ParseInt: parsing \"1m\": invalid syntax"
    )]
    [InlineData("/services/web/logs?stdout=1", 404, "service web not found")]
    [InlineData("/tasks/web/logs?stderr=1", 404, "task web not found")]
    public async Task Logs_WrongRequest_HasDockersError(string path, int status, string text)
    {
        EngineApp app = await _kit.StartManagerAsync();

        EngineResponse response = await app.GetAsync(path);

        Assert.Equal((status, text), (response.Status, response.Error));
    }

    private static Task<ServiceHandle> CreateServiceAsync(EngineApp app) =>
        app.Node.Client.Services.CreateAsync(ServiceBuilder.Replicated("printer", 1).Work(EngineKit.Work), Cancellation);

    private static async Task<(int Stream, string Text)> ReadFrameAsync(Stream logs)
    {
        byte[] header = new byte[8];
        await logs.ReadExactlyAsync(header, Cancellation);
        byte[] text = new byte[BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(4))];
        await logs.ReadExactlyAsync(text, Cancellation);
        return (header[0], Encoding.UTF8.GetString(text));
    }
}
