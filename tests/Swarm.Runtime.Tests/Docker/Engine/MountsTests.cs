// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.Logging.Testing;
using Swarm.Core.Internal;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class MountsTests
{
    private const string NoSource = "invalid mount config for type \\\"bind\\\": bind source path does not exist: /missing";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static Api.Mount Bind =>
        new()
        {
            Type = MountType.Bind,
            Source = "/missing",
            Target = "/x",
            Readonly = true,
        };

    private static Api.Mount Memory =>
        new()
        {
            Type = MountType.Tmpfs,
            Target = "/m",
            TmpfsOptions = new Api.Mount.Types.TmpfsOptions { SizeBytes = 4096, Options = """[["noexec"],["uid","bad"]]""" },
        };

    [Fact]
    public async Task Prepare_OptionOfMemoryThatTheEngineRejects_IsTheReason()
    {
        await using FakeEngine fake = Engine("1.46", static call =>
            call.RejectAsync(400, "invalid mount config for type tmpfs: bad option uid")
        );

        Assert.Equal("invalid mount config for type tmpfs: bad option uid", await ErrorAsync(fake, Memory));
        JsonElement mount = Created(fake).GetProperty("HostConfig").GetProperty("Mounts")[0];
        Assert.Equal("tmpfs", mount.GetProperty("Type").GetString());
        Assert.Equal("""[["noexec"],["uid","bad"]]""", mount.GetProperty("TmpfsOptions").GetProperty("Options").GetRawText());
    }

    [Fact]
    public async Task Prepare_OptionOfMemoryOnAnOlderEngine_IsRejectedBeforeItIsAsked()
    {
        await using FakeEngine fake = Engine("1.45", static call => call.JsonAsync("""{"Id":"c1"}""", 201));

        MessageAssert.Mentions(await ErrorAsync(fake, Memory), "tmpfs", "API 1.46", "API 1.45");
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_OptionsOfMemoryThatAreNoList_AreRejectedBeforeTheEngineIsAsked()
    {
        await using FakeEngine fake = Engine("1.46", static call => call.JsonAsync("""{"Id":"c1"}""", 201));
        Api.Mount mount = Memory;
        mount.TmpfsOptions.Options = "noexec";

        MessageAssert.Mentions(await ErrorAsync(fake, mount), "tmpfs", "JSON list", "'noexec'");
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_MemoryOfAServiceThatDockerCreated_HasNoOptions()
    {
        await using FakeEngine fake = Engine("1.45", static call => call.JsonAsync("""{"Id":"c1"}""", 201));
        Api.Mount mount = Memory;
        mount.TmpfsOptions.Options = "null";
        await PrepareAsync(fake, mount);

        JsonElement options = Created(fake).GetProperty("HostConfig").GetProperty("Mounts")[0].GetProperty("TmpfsOptions");
        Assert.Equal(4096, options.GetProperty("SizeBytes").GetInt64());
        Assert.False(options.TryGetProperty("Options", out JsonElement more) && more.ValueKind != JsonValueKind.Null);
    }

    [Fact]
    public async Task Prepare_BindOfAMissingPath_IsRejectedWithTheEnginesWords()
    {
        await using FakeEngine fake = Engine("1.25", static call => call.RejectAsync(400, NoSource));

        Assert.Equal(NoSource.Replace("\\\"", "\"", StringComparison.Ordinal), await ErrorAsync(fake, Bind));
        Assert.Equal("/missing", Created(fake).GetProperty("HostConfig").GetProperty("Mounts")[0].GetProperty("Source").GetString());
    }

    // Such an engine only accepts bind mounts as strings, and creates a missing source as a root-owned directory.
    [Fact]
    public async Task Prepare_BindOfAMissingPathOnTheOldestEngine_IsLeftToTheEngineToMake()
    {
        await using FakeEngine fake = Engine("1.24", static call => call.JsonAsync("""{"Id":"c1"}""", 201));
        await PrepareAsync(fake, Bind);

        JsonElement host = Created(fake).GetProperty("HostConfig");
        Assert.Equal("/missing:/x:ro", host.GetProperty("Binds")[0].GetString());
        Assert.False(host.TryGetProperty("Mounts", out JsonElement mounts) && mounts.ValueKind != JsonValueKind.Null);
    }

    [Theory]
    [InlineData("1.24", false)]
    [InlineData("1.25", true)]
    public async Task Prepare_GraceOfTheTask_IsWrittenIntoTheContainerWhereEnginesKnowIt(string version, bool expected)
    {
        await using FakeEngine fake = Engine(version, static call => call.JsonAsync("""{"Id":"c1"}""", 201));
        await PrepareAsync(fake, Bind);

        bool has = Created(fake).TryGetProperty("StopTimeout", out JsonElement timeout) && timeout.ValueKind != JsonValueKind.Null;
        Assert.Equal(expected ? 8 : -1, has ? timeout.GetInt32() : -1);
    }

    [Fact]
    public async Task Prepare_TheVolumeWithTheDataIsMissing_CreatesNoContainer()
    {
        await using FakeEngine fake = Engine("1.46", static call => call.JsonAsync("""{"Id":"c1"}""", 201));
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(
            executor,
            DataLocationRecords.WithExpectedVolumes(OneContainer.Task(static _ => { }), [new() { Volume = "rows" }])
        );

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync(Cancel));

        MessageAssert.Mentions(error.Message, "volume rows", "no longer exists");
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Theory]
    [InlineData("1.42", false, 1)]
    [InlineData("1.42", true, 0)]
    [InlineData("1.43", false, 0)]
    public async Task Prepare_TheVolumeWithTheDataHasNoIdentity_LogsAWarning(string version, bool isCreatedByATask, int warnings)
    {
        string labels = isCreatedByATask ? $$"""{"{{EngineVolumes.CreatorLabel}}":"task0"}""" : "{}";
        string volume = $$"""{"Name":"rows","CreatedAt":"2026-01-01T00:00:00Z","Labels":{{labels}}}""";
        await using FakeEngine fake = Engine(version, static call => call.JsonAsync("""{"Id":"c1"}""", 201), volume);
        var log = new FakeLogger<DockerExecutor>();
        await using var executor = new DockerExecutor(fake.Options(), logger: log);
        await using ITaskController controller = OneContainer.ControllerOf(
            executor,
            DataLocationRecords.WithExpectedVolumes(OneContainer.Task(), [new() { Volume = "rows" }])
        );

        await controller.PrepareAsync(Cancel);

        Assert.Equal(warnings, log.Collector.GetSnapshot().Count(static line => line.Id.Name == nameof(DockerLog.VolumeNotVerified)));
    }

    [Theory]
    [InlineData(true, "~files rows")]
    [InlineData(false, null)]
    public async Task Describe_ReportsTheNamedVolumes_OrLeavesThemUnknown(bool lists, string? expected)
    {
        string volumes = $$"""{"Volumes":[{"Name":"rows"},{"Name":"{{new string('a', 64)}}"},{"Options":{"type":"nfs"},"Name":"files"}]}""";
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync("""{"ID":"e1","ServerVersion":"28"}"""),
                "/volumes" when lists => call.JsonAsync(volumes),
                _ => call.RejectAsync(500, "a plugin is broken"),
            }
        );
        await using var executor = new DockerExecutor(fake.Options());

        Api.EngineDescription engine = (await executor.DescribeAsync(Cancel)).Engine;

        Assert.Equal(("e1", expected), (engine.Labels[EngineVolumes.EngineIdLabel], engine.Labels.GetValueOrDefault(EngineVolumes.Label)));
    }

    private static JsonElement Created(FakeEngine fake)
    {
        using JsonDocument body = JsonDocument.Parse(Assert.Single(fake.Calls, static call => call.Path == "/containers/create").Body);
        return body.RootElement.Clone();
    }

    private static FakeEngine Engine(string version, Func<FakeCall, Task> create, string? volume = null) =>
        new(call =>
            (call.Method, call.Path) switch
            {
                (_, "/containers/create") => create(call),
                (_, "/volumes/rows") when volume is not null => call.JsonAsync(volume),
                (_, "/images/create") => call.JsonAsync("{}"),
                (_, var path) when path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync(
                    """{"Id":"sha256:1","Os":"linux"}"""
                ),
                _ => call.RejectAsync(404, "no such thing"),
            }
        )
        {
            ApiVersion = version,
        };

    private static async Task PrepareAsync(FakeEngine fake, Api.Mount mount)
    {
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(
            executor,
            OneContainer.Task(s =>
            {
                s.Mounts.Add(mount);
                s.StopGracePeriod = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(TimeSpan.FromSeconds(7.5));
            })
        );
        await controller.PrepareAsync(Cancel);
    }

    private static async Task<string> ErrorAsync(FakeEngine fake, Api.Mount mount) =>
        (await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, mount))).Message;
}
