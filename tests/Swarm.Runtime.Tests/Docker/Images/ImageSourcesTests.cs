// SPDX-License-Identifier: Apache-2.0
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
