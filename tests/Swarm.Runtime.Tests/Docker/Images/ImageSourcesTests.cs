// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Snapshots;

namespace Swarm.Runtime.Docker.Tests.Images;

public sealed class ImageSourcesTests
{
    private const string Digest = "@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    [Theory]
    [InlineData("python", true, "docker.io/library/python")]
    [InlineData("registry.example:5000/app", true, "registry.example:5000/app")]
    [InlineData("python", false, null)]
    [InlineData("localhost/app", true, null)]
    [InlineData("127.0.0.1:5000/app", true, null)]
    [InlineData("<none>", true, null)]
    public void SelectReference_NeedsARegistryThatOtherMachinesHave(string name, bool wasPulled, string? expected) =>
        Assert.Equal(expected is null ? "" : expected + Digest, ImageSources.SelectReference([name + Digest], _ => wasPulled));

    [Fact]
    public void Fingerprint_DependsOnContentAndSettings_ButNotOnIds()
    {
        string plain = Fingerprint(static _ => { });

        Assert.Equal(plain, Fingerprint(static i => (i.ID, i.RepoTags, i.Config!.Entrypoint, i.Config.User) = ("other", ["a:1"], [], "")));
        Assert.Distinct([
            plain,
            Fingerprint(static i => i.RootFS!.Layers = ["sha256:2"]),
            Fingerprint(static i => i.Architecture = "arm64"),
            Fingerprint(static i => i.Config!.User = "app"),
            Fingerprint(static i => (i.Config!.Entrypoint, i.Config.Cmd) = (["sh"], [])),
        ]);
    }

    [Fact]
    public async Task FindImage_Missing_PullsItsReference_AndChecksTheContent()
    {
        const string pulled =
            """{"Id":"sha256:9","Os":"linux","Architecture":"amd64","RootFS":{"Layers":["sha256:1"]},"Config":{"Cmd":["sh"]}}""";
        bool isLocal = false;
        await using var fake = new FakeEngine(call =>
        {
            isLocal |= call.Path == "/images/create";
            return call.Path switch
            {
                "/images/json" => call.JsonAsync("[]"),
                "/images/create" => call.JsonAsync("{}"),
                _ => isLocal ? call.JsonAsync(pulled) : call.RejectAsync(404, "missing"),
            };
        });
        await using var executor = new DockerExecutor(fake.Options());
        var image = new ImageSource { Fingerprint = Fingerprint(static _ => { }) };
        Assert.Null(await FindAsync());

        image.Reference = "python" + Digest;

        Assert.Equal("sha256:9", (await FindAsync())?.LocalId);
        Assert.True(executor.Services.Puller.HasPulled(ImageReference.Parse("docker.io/library/python" + Digest)));
        image.Fingerprint = "other";
        MessageAssert.Mentions((await Assert.ThrowsAsync<SwarmException>(FindAsync)).Message, "other content");

        Task<ImageSource?> FindAsync() => executor.Data.FindImageAsync(image, "", TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData("pulled", true)]
    [InlineData("pulled before a restart", true)]
    [InlineData("built", false)]
    public async Task Describe_WhereEveryImageHasADigest_TrustsOnlyOneThatWasPulled(string origin, bool hasReference)
    {
        const string reference = "docker.io/library/python" + Digest;
        const string image = $$"""{"Id":"sha256:9","Os":"linux","RepoDigests":["python{{Digest}}"]}""";
        const string info = """{"DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]]}""";
        string label = $"fingerprint {(origin == "pulled before a restart" ? reference : "")}";

        // Like Podman, it doesn't name the digest while it pulls.
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync(info),
                "/images/create" => call.JsonAsync("{}"),
                "/containers/json" => call.JsonAsync($$$"""[{"Id":"other","Labels":{"swarm.owner.image":"{{{label}}}"}}]"""),
                _ => call.JsonAsync(image),
            }
        );
        await using var executor = new DockerExecutor(fake.Options());
        CancellationToken stop = TestContext.Current.CancellationToken;
        if (origin == "pulled")
        {
            await executor.Services.Puller.EnsureAsync(ImageReference.Parse("python:3"), null, policy: null, stop);
        }

        ImageSource source = await ImageSources.DescribeAsync(new() { Image = "sha256:9" }, executor.Services, stop);

        Assert.Equal(hasReference ? reference : "", source.Reference);
    }

    [Theory]
    [InlineData("config", "layer")]
    [InlineData("config")]
    [InlineData("layer")]
    public async Task SaveImage_SucceedsOnlyIfTheExportHasEveryFile(params string[] blobs)
    {
        const string image =
            """{"Id":"sha256:9","Os":"linux","Architecture":"amd64","RootFS":{"Layers":["sha256:1"]},"Config":{"Cmd":["sh"]}}""";
        using var export = new MemoryStream();
        using (var writer = new TarWriter(export, TarEntryFormat.Ustar))
        {
            foreach (string name in blobs.Append("manifest.json"))
            {
                var content = new MemoryStream("""[{"Config":"config","Layers":["layer"]}]"""u8.ToArray());
                writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = content });
            }
        }

        string text = Encoding.ASCII.GetString(export.ToArray());
        await using var fake = new FakeEngine(call => call.JsonAsync(call.Path == "/images/get" ? text : image));
        await using var executor = new DockerExecutor(fake.Options());
        var source = new ImageSource { Fingerprint = Fingerprint(static _ => { }), LocalId = "sha256:9" };
        using var copy = new MemoryStream();

        Exception? error = await Record.ExceptionAsync(() =>
            executor.Data.SaveImageAsync(source, copy, TestContext.Current.CancellationToken)
        );

        Assert.Equal(
            blobs.Length == 2 ? null : SwarmErrorCode.FailedPrecondition,
            error is null ? null : (SwarmErrorCode?)Assert.IsType<SwarmException>(error).Code
        );
        Assert.True(error is not null || export.ToArray().SequenceEqual(copy.ToArray()));
    }

    private static string Fingerprint(Action<ImageInspectResponse> change)
    {
        var image = new ImageInspectResponse
        {
            Os = "linux",
            Architecture = "amd64",
            RootFS = new() { Layers = ["sha256:1"] },
            Config = new() { Cmd = ["sh"] },
        };
        change(image);
        return ImageSources.GetFingerprint(image);
    }
}
