// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Tests.Images;

public sealed class EngineImagesTests
{
    private const string TwoImages = """
        [{"Id":"sha256:1","RepoTags":["web:1.4","web:latest"],"Size":2048,"Created":1700000000},
         {"Id":"sha256:2","RepoTags":["<none>:<none>"],"Size":1,"Created":1700000001},
         {"Id":"sha256:3","RepoTags":null,"Size":1,"Created":1700000002},
         {"Id":"sha256:4","RepoTags":["localhost:5000/web:1.4","website:1.4"],"Size":1,"Created":1700000003}]
        """;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task List_AllImages_HaveTheirNames()
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync(TwoImages));
        await using var executor = new DockerExecutor(fake.Options());

        IReadOnlyList<NodeImage> images = await executor.Images.ListAsync(cancellationToken: Cancel);

        Assert.Equal(["sha256:1", "sha256:2", "sha256:3", "sha256:4"], images.Select(static i => i.Id));
        Assert.Equal(["web:1.4", "web:latest"], images[0].Names);
        Assert.Empty(images[1].Names);
        Assert.Empty(images[2].Names);
        Assert.Equal(2048, images[0].Size);
        Assert.Equal(1700000000, images[0].CreatedAt.Seconds);
    }

    [Theory]
    [InlineData("web", "sha256:1")]
    [InlineData("web:1.4", "sha256:1")]
    [InlineData("web:1", null)]
    [InlineData("localhost:5000/web", "sha256:4")]
    [InlineData("localhost", null)]
    public async Task List_Name_SelectsTheImage(string name, string? expected)
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync(TwoImages));
        await using var executor = new DockerExecutor(fake.Options());

        IReadOnlyList<NodeImage> images = await executor.Images.ListAsync(name, cancellationToken: Cancel);

        Assert.Equal(expected is null ? [] : [expected], images.Select(static i => i.Id));
    }

    [Fact]
    public async Task List_WithLayers_HasTheLayersOfEachImage()
    {
        await using var fake = new FakeEngine(static call =>
            call.JsonAsync(
                call.Path == "/images/json"
                    ? """[{"Id":"sha256:1","RepoTags":["web:1.4"],"Size":1,"Created":1700000000}]"""
                    : """{"Id":"sha256:1","RootFS":{"Type":"layers","Layers":["sha256:a","sha256:b"]}}"""
            )
        );
        await using var executor = new DockerExecutor(fake.Options());

        NodeImage image = Assert.Single(await executor.Images.ListAsync(withLayers: true, cancellationToken: Cancel));

        Assert.Equal(["sha256:a", "sha256:b"], image.Layers);
    }

    [Fact]
    public async Task Load_Archive_SendsItsBytesAndReturnsTheNames()
    {
        await using var fake = new FakeEngine(static async call =>
        {
            if (call.Path == "/info")
            {
                await call.JsonAsync("{}");
                return;
            }

            await call.BeginAsync();
            await call.ChunkAsync("{\"stream\":\"Loaded image: web:1.4\\n\"}\r\n");
            await call.ChunkAsync("{\"stream\":\"Loaded image ID: sha256:5\\n\"}\r\n");
            await call.EndAsync();
        });
        await using var executor = new DockerExecutor(fake.Options());
        using var archive = new MemoryStream(Encoding.ASCII.GetBytes("the archive"));

        IReadOnlyList<NodeImage> images = await executor.Images.LoadAsync(archive, Cancel);

        Assert.Equal(["web:1.4"], images[0].Names);
        Assert.Equal("sha256:5", images[1].Id);
        FakeCall load = Assert.Single(fake.Calls, static call => call.Path == "/images/load");
        Assert.Equal("the archive", load.Body);
    }

    // By then the engine has already stored the image name, but it cannot start a container from it.
    [Fact]
    public async Task Load_LayerIsMissing_FailsWithTheReasonOfTheEngine()
    {
        await using var fake = new FakeEngine(static call =>
            call.JsonAsync(
                call.Path == "/info" ? "{}" : """{"stream":"Error unpacking image web:1.4: not found\nLoaded image: web:1.4\n"}"""
            )
        );
        await using var executor = new DockerExecutor(fake.Options());
        using var archive = new MemoryStream(new byte[3]);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.Images.LoadAsync(archive, Cancel));

        Assert.Contains("web:1.4: not found", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Load_InvalidArchive_FailsWithTheReasonOfTheEngine()
    {
        await using var fake = new FakeEngine(static async call =>
        {
            if (call.Path == "/info")
            {
                await call.JsonAsync("{}");
                return;
            }

            await call.BeginAsync();
            await call.ChunkAsync("{\"errorDetail\":{\"message\":\"unexpected EOF\"},\"error\":\"unexpected EOF\"}\r\n");
            await call.EndAsync();
        });
        await using var executor = new DockerExecutor(fake.Options());
        using var archive = new MemoryStream(new byte[3]);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.Images.LoadAsync(archive, Cancel));

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        MessageAssert.Mentions(error.Message, "cannot load", "unexpected EOF");
    }

    [Theory]
    [InlineData("""[{"Untagged":"web:1.4"},{"Untagged":"web@sha256:9"},{"Deleted":"sha256:1"}]""", "web:1.4", "")]
    [InlineData("""[{"Deleted":"sha256:1"},{"Deleted":"sha256:0"}]""", null, "sha256:1")]
    public async Task Remove_Image_ReturnsWhatIsGone(string response, string? name, string id)
    {
        await using var fake = new FakeEngine(call => call.JsonAsync(response));
        await using var executor = new DockerExecutor(fake.Options());

        NodeImage removed = Assert.Single(await executor.Images.RemoveAsync("web:1.4", cancellationToken: Cancel));

        Assert.Equal(name is null ? [] : [name], removed.Names);
        Assert.Equal(id, removed.Id);
    }

    [Fact]
    public async Task Remove_UnknownImage_ReturnsNothing()
    {
        await using var fake = new FakeEngine(static call => call.RejectAsync(404, "No such image: web:1.4"));
        await using var executor = new DockerExecutor(fake.Options());

        Assert.Empty(await executor.Images.RemoveAsync("web:1.4", cancellationToken: Cancel));
    }

    [Fact]
    public async Task Remove_UsedImage_SaysWhy()
    {
        await using var fake = new FakeEngine(static call => call.RejectAsync(409, "conflict: container 12 is using it"));
        await using var executor = new DockerExecutor(fake.Options());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            executor.Images.RemoveAsync("web:1.4", cancellationToken: Cancel)
        );

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.Contains("container 12 is using it", error.Message, StringComparison.Ordinal);
    }
}
