// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Tests.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Tests.Images;

public class ImagePullerTests
{
    private const string Credentials = """{"username":"me","password":"pass?>word","serveraddress":"registry.example"}""";

    // Only for pulls that never finish. In other tests, a busy machine may need longer to respond.
    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(200);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Prepare_PullThatIsSilent_TakesTheImageOfTheNode(bool afterSomeProgress)
    {
        await using FakeEngine fake = Engine(
            async call =>
            {
                if (afterSomeProgress)
                {
                    await call.BeginAsync();
                    await call.ChunkAsync("{\"status\":\"Pulling\"}\r\n");
                }

                await call.HangAsync();
            },
            isLocal: true
        );

        await PrepareAsync(fake, stall: Stall);
        Assert.Single(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_PullThatIsSilentAndNoImage_SaysBoth()
    {
        await using FakeEngine fake = Engine(static call => call.HangAsync(), isLocal: false);

        MessageAssert.Mentions(await ErrorAsync(fake, Stall), "busybox:latest", "cannot be pulled", "no response", "2 s");
    }

    [Theory]
    [InlineData("manifest for busybox:latest not found: manifest unknown", StatusReason.ImageNotFound)]
    [InlineData("no matching manifest for linux/arm64/v8 in the manifest list entries", StatusReason.ImageNotFound)]
    [InlineData("invalid reference format", StatusReason.ImageNotFound)]
    [InlineData("pull access denied for busybox, repository does not exist or may require 'docker login'", StatusReason.ImageDenied)]
    [InlineData("toomanyrequests: slow down", StatusReason.ImageMissing)]
    [InlineData("dial tcp: lookup registry.example: no such host", StatusReason.ImageMissing)]
    [InlineData("dial tcp 192.0.2.1:443: connect: permission denied", StatusReason.ImageMissing)]
    [InlineData("received unexpected HTTP status: 503 Authentication Service Unavailable", StatusReason.ImageMissing)]
    public async Task Prepare_PullFails_TellsAWrongImageFromAnOutage(string message, StatusReason expected)
    {
        await using FakeEngine fake = Engine(call => call.RejectAsync(500, message), isLocal: false);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake));

        Assert.Equal(expected, error.Reason);
    }

    [Theory]
    [InlineData("unauthorized: authentication required", true)]
    [InlineData("pull access denied for web, repository does not exist or may require 'docker login'", true)]
    [InlineData("manifest unknown", false)]
    public void IsLoginRequired_ErrorsOfRegistries_AreRecognized(string error, bool expected) =>
        Assert.Equal(expected, Docker.Engine.EngineMessages.IsLoginRequired(error));

    [Fact]
    public async Task Prepare_ErrorInTheMiddleOfAPull_IsTheReason()
    {
        await using FakeEngine fake = Engine(FailAsync, isLocal: false);

        MessageAssert.Mentions(await ErrorAsync(fake), "busybox:latest", "cannot be pulled", "toomanyrequests: slow down");
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_ErrorInTheMiddleOfAPullAndAnImageOfTheNode_TakesThatOne()
    {
        await using FakeEngine fake = Engine(FailAsync, isLocal: true);

        await PrepareAsync(fake);
        Assert.Single(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_EngineLostInTheMiddleOfAPull_IsNoFailureOfTheImage()
    {
        await using FakeEngine fake = Engine(
            static async call =>
            {
                await call.BeginAsync();
                await call.ChunkAsync("{\"status\":\"Pulling\"}\r\n");
            },
            isLocal: true
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => PrepareAsync(fake));
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Prepare_CredentialsOfTheService_GoWithThePullAlone(bool urlAlphabet)
    {
        string encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(Credentials));
        encoded = urlAlphabet ? encoded.Replace('+', '-').Replace('/', '_').TrimEnd('=') : encoded;
        await using FakeEngine fake = Engine(PulledAsync, isLocal: true);

        await PrepareAsync(fake, encoded);

        FakeCall pull = Assert.Single(fake.Calls, static call => call.Path == "/images/create");
        Assert.Contains("fromImage=docker.io/library/busybox", pull.Query, StringComparison.Ordinal);
        Assert.Contains("tag=latest", pull.Query, StringComparison.Ordinal);

        // Engines expect the URL-safe base64 alphabet.
        string header = pull.Headers["X-Registry-Auth"];
        Assert.DoesNotContain('+', header);
        Assert.DoesNotContain('/', header);
        string padded = header.TrimEnd('=').Replace('-', '+').Replace('_', '/');
        using JsonDocument sent = JsonDocument.Parse(Convert.FromBase64String(padded.PadRight((padded.Length + 3) / 4 * 4, '=')));
        Assert.Equal("me", sent.RootElement.GetProperty("username").GetString());
        Assert.Equal("pass?>word", sent.RootElement.GetProperty("password").GetString());
        Assert.Equal("registry.example", sent.RootElement.GetProperty("serveraddress").GetString());
        Assert.All(fake.Calls.Where(call => call != pull), static call => Assert.DoesNotContain("X-Registry-Auth", call.Headers.Keys));
    }

    [Fact]
    public async Task Pulls_AreMeasuredWithTheirOutcome()
    {
        using var pulls = new MetricRecorder("swarm.docker.pull.duration");
        await using FakeEngine works = Engine(PulledAsync, isLocal: false);
        await using FakeEngine fails = Engine(FailAsync, isLocal: true);

        await PrepareAsync(works);
        await PrepareAsync(fails);

        Assert.NotEmpty(pulls.Read(("outcome", "succeeded")));
        Assert.NotEmpty(pulls.Read(("outcome", "failed")));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Prepare_ImageOfNoRegistry_IsPulledOnlyIfItIsMissing(bool isLocal, int pulls)
    {
        await using FakeEngine fake = Engine(PulledAsync, isLocal);

        await PrepareAsync(fake, image: "localhost/web:1.4");

        Assert.Equal(pulls, fake.Calls.Count(static call => call.Path == "/images/create"));
    }

    [Theory]
    [InlineData(PullPolicy.Always, true, 1, true)]
    [InlineData(PullPolicy.Missing, true, 0, false)]
    [InlineData(PullPolicy.Missing, false, 1, true)]
    [InlineData(PullPolicy.Never, true, 0, false)]
    [InlineData(PullPolicy.Never, false, 0, true)]
    public async Task Prepare_FailingRegistry_FollowsThePolicy(PullPolicy policy, bool isLocal, int pulls, bool fails)
    {
        await using FakeEngine fake = Engine(FailAsync, isLocal);
        await using var executor = new DockerExecutor(fake.Options());
        await using var task = OneContainer.ControllerOf(executor, OneContainer.Task(s => new ContainerBuilder(s).Pull(policy)));

        Exception? error = await Record.ExceptionAsync(() => task.PrepareAsync(Cancel));

        Assert.Equal(fails ? typeof(TaskControllerException) : null, error?.GetType());
        Assert.Equal(pulls, fake.Calls.Count(static call => call.Path == "/images/create"));
    }

    [Theory]
    [InlineData(false, PullPolicy.Never, 0)]
    [InlineData(true, PullPolicy.Never, 0)]
    [InlineData(true, PullPolicy.Missing, 1)]
    public async Task Prepare_ImageOfAnotherPlatform_CountsAsMissing(bool isRun, PullPolicy policy, int pulls)
    {
        await using var fake = new FakeEngine(static call =>
            call.Path switch
            {
                "/images/create" => PulledAsync(call),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync(
                    """{"Id":"sha256:1","Os":"","Config":{}}"""
                ),
                _ => call.RejectAsync(404, "no such thing"),
            }
        );
        await using var executor = new DockerExecutor(fake.Options());
        Api.Objects.ClusterTask task = OneContainer.Task(s => new ContainerBuilder(s).Pull(policy));
        task.ServiceId = isRun ? "" : task.ServiceId;
        await using ITaskController controller = OneContainer.ControllerOf(executor, task);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync(Cancel));

        Assert.Equal(StatusReason.ImageNotFound, error.Reason);
        Assert.Equal(pulls, fake.Calls.Count(static call => call.Path == "/images/create"));
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");
    }

    [Fact]
    public async Task Prepare_SlowPull_ReportsProgressAndDoesNotBlockLocalImages()
    {
        await using var fake = new FakeEngine(static call =>
            call.Path switch
            {
                "/images/create" => call.Query.Contains("huge", StringComparison.Ordinal) ? StallAsync(call) : PulledAsync(call),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                _ => call.Path.Contains("busybox", StringComparison.Ordinal)
                    ? call.JsonAsync("""{"Os":"linux"}""")
                    : call.RejectAsync(404, "missing"),
            }
        );
        DockerExecutorOptions options = fake.Options();
        options.MaxConcurrentPulls = 1;
        options.PullStallTimeout = TimeSpan.FromMinutes(10);
        await using var executor = new DockerExecutor(options);
        await using ITaskController slow = OneContainer.ControllerOf(executor, OneContainer.Task(static s => s.Image = "huge"));
        await using ITaskController local = OneContainer.ControllerOf(executor, OneContainer.Task());
        Task pulling = slow.PrepareAsync(Cancel);
        await Eventually.TrueAsync(() => ((ITaskProgressSource)slow).Progress == "pulling image huge:latest: 1 of 4 MiB");

        await local.PrepareAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel);

        Assert.False(pulling.IsCompleted);

        static async Task StallAsync(FakeCall call)
        {
            await call.BeginAsync();
            await call.ChunkAsync("""{"id":"layer","progressDetail":{"current":1048576,"total":4194304}}""" + "\r\n");
            await call.HangAsync();
        }
    }

    private static async Task FailAsync(FakeCall call)
    {
        await call.BeginAsync();
        await call.ChunkAsync("{\"status\":\"Pulling\"}\r\n");
        await call.ChunkAsync(
            "{\"errorDetail\":{\"message\":\"toomanyrequests: slow down\"},\"error\":\"toomanyrequests: slow down\"}\r\n"
        );
        await call.EndAsync();
    }

    private static async Task PulledAsync(FakeCall call)
    {
        await call.BeginAsync();
        await call.ChunkAsync("{\"status\":\"Status: Image is up to date\"}\r\n");
        await call.EndAsync();
    }

    private static FakeEngine Engine(Func<FakeCall, Task> pull, bool isLocal) =>
        new(call =>
            (call.Method, call.Path) switch
            {
                (_, "/images/create") => pull(call),
                (_, "/containers/create") => call.JsonAsync("""{"Id":"c1"}""", 201),
                (_, var path) when path.StartsWith("/images/", StringComparison.Ordinal) && isLocal => call.JsonAsync(
                    """{"Id":"sha256:1","Os":"linux"}"""
                ),
                _ => call.RejectAsync(404, "no such thing"),
            }
        );

    private static async Task PrepareAsync(FakeEngine fake, string auth = "", TimeSpan? stall = null, string? image = null)
    {
        DockerExecutorOptions options = fake.Options();
        options.PullStallTimeout = stall ?? TestLimits.Hang;
        await using var executor = new DockerExecutor(options);
        await using ITaskController controller = OneContainer.ControllerOf(
            executor,
            OneContainer.Task(s =>
            {
                s.PullOptions = new Api.ContainerSpec.Types.PullOptions { RegistryAuth = auth };
                s.Image = image ?? s.Image;
            })
        );
        await controller.PrepareAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel);
    }

    private static async Task<string> ErrorAsync(FakeEngine fake, TimeSpan? stall = null) =>
        (await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, stall: stall))).Message;
}
