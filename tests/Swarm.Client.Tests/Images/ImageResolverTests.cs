// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client.Tests.Images;

/// <summary>Tests registry requests, with a delegate standing in for the registry.</summary>
public sealed class ImageResolverTests
{
    private const string Digest = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    private const string Index = """
        {"manifests":[{"platform":{"architecture":"amd64","os":"linux"}},{"platform":{"architecture":"arm","os":"linux","variant":"v7"}},
        {"platform":{"architecture":"unknown","os":"unknown"}},{}]}
        """;

    private readonly List<string> _requests = [];

    [Theory]
    [InlineData("nginx", "https://registry-1.docker.io/v2/library/nginx/manifests/latest")]
    [InlineData("me/app:1", "https://registry-1.docker.io/v2/me/app/manifests/1")]
    [InlineData("docker.io/nginx:alpine", "https://registry-1.docker.io/v2/library/nginx/manifests/alpine")]
    [InlineData("registry.example.com:5000/team/app:2", "https://registry.example.com:5000/v2/team/app/manifests/2")]
    public async Task Resolve_Image_AsksItsRegistry(string image, string address)
    {
        using var resolver = new ImageResolver(handler: new Registry(this, static _ => Manifest()));

        ResolvedImage resolved = await resolver.ResolveAsync(image, cancellationToken: TestContext.Current.CancellationToken);

        Assert.Equal($"{image}{(image == "nginx" ? ":latest" : "")}@{Digest}", resolved.Reference);
        Assert.Equal([new Platform { Os = "linux", Architecture = "amd64" }, new Platform { Os = "linux" }], resolved.Platforms);
        Assert.Equal([address], _requests);
    }

    [Fact]
    public async Task Resolve_ImageWithDigest_MakesNoRequest()
    {
        using var resolver = new ImageResolver(handler: new Registry(this, static _ => Manifest()));

        ResolvedImage resolved = await resolver.ResolveAsync($"nginx@{Digest}", cancellationToken: TestContext.Current.CancellationToken);

        Assert.Equal(($"nginx@{Digest}", 0, 0), (resolved.Reference, resolved.Platforms.Count, _requests.Count));
    }

    [Fact]
    public async Task Resolve_RegistryWithTokens_GetsATokenWithThePassword()
    {
        using var resolver = new ImageResolver(handler: new Registry(this, static request =>
            {
                if (request.RequestUri!.Host == "auth.example.com")
                {
                    Assert.Equal("YWRhOng=", request.Headers.Authorization?.Parameter);
                    return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("""{"token":"t1"}""") };
                }

                return request.Headers.Authorization?.ToString() == "Bearer t1"
                    ? Manifest()
                    : Challenge("""Bearer realm="https://auth.example.com/token",service="registry",scope="repository:team/app:pull" """);
            }));

        ResolvedImage resolved = await resolver.ResolveAsync(
            "registry.example.com/team/app",
            new RegistryCredentials { Username = "ada", Password = "x" },
            TestContext.Current.CancellationToken
        );

        Assert.EndsWith(Digest, resolved.Reference, StringComparison.Ordinal);
        Assert.Equal("https://auth.example.com/token?service=registry&scope=repository%3Ateam%2Fapp%3Apull", _requests[1]);
        Assert.Equal(3, _requests.Count);
    }

    [Fact]
    public async Task Resolve_RegistryWithPassword_SendsIt()
    {
        using var resolver = new ImageResolver(
            handler: new Registry(this, static request =>
                request.Headers.Authorization?.ToString() == "Basic YWRhOng=" ? Manifest() : Challenge("Basic realm=\"registry\"")
            )
        );

        ResolvedImage resolved = await resolver.ResolveAsync(
            "registry.example.com/app",
            new RegistryCredentials { Username = "ada", Password = "x" },
            TestContext.Current.CancellationToken
        );

        Assert.EndsWith(Digest, resolved.Reference, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resolve_NewConnectionIsResetAtOnce_SaysThatTheRegistryDidNotRespond()
    {
        using var resolver = new ImageResolver(
            handler: new Registry(this, static _ => throw new SocketException((int)SocketError.NotConnected))
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            resolver.ResolveAsync("registry.example.com/app", cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Resolve_RegistryOnThisMachineWithoutTls_IsUsed(bool resetsAtOnce)
    {
        Exception error = resetsAtOnce ? new SocketException((int)SocketError.NotConnected) : new HttpRequestException("no TLS");
        using var resolver = new ImageResolver(
            handler: new Registry(this, request => request.RequestUri!.Scheme == "http" ? Manifest() : throw error)
        );

        await resolver.ResolveAsync("localhost:5000/app", cancellationToken: TestContext.Current.CancellationToken);

        Assert.Equal("http://localhost:5000/v2/app/manifests/latest", _requests[1]);
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound, SwarmErrorCode.NotFound)]
    [InlineData(HttpStatusCode.Unauthorized, SwarmErrorCode.NotFound)]
    [InlineData(HttpStatusCode.BadGateway, SwarmErrorCode.Unavailable)]
    [InlineData(HttpStatusCode.OK, SwarmErrorCode.Unavailable)]
    public async Task Resolve_Rejected_SaysWhy(HttpStatusCode status, SwarmErrorCode code)
    {
        using var resolver = new ImageResolver(handler: new Registry(this, _ => new HttpResponseMessage(status)));

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            resolver.ResolveAsync("registry.example.com/app:1", cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(code, e.Code);
        Assert.Contains("registry.example.com", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resolve_RegistryWithoutResponse_EndsAfterTheTimeout()
    {
        var time = new FakeTimeProvider();
        using var resolver = new ImageResolver(TimeSpan.FromSeconds(3), new SilentRegistry(), time);
        Task<ResolvedImage> resolving = resolver.ResolveAsync(
            "registry.example.com/app",
            cancellationToken: TestContext.Current.CancellationToken
        );

        time.Advance(TimeSpan.FromSeconds(3));

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => resolving);
        MessageAssert.Mentions(e.Message, "registry.example.com", "did not respond", "3 s");
    }

    [Fact]
    public async Task Inspect_ImageForSeveralPlatforms_ReturnsThem()
    {
        using var resolver = new ImageResolver(handler: new Registry(this, static _ => Manifest()));

        ImageManifest manifest = await resolver.InspectAsync("nginx", cancellationToken: TestContext.Current.CancellationToken);

        Assert.Equal(("application/json", Digest, (long)Index.Length), (manifest.MediaType, manifest.Digest, manifest.Size));
        Assert.Equal([new ImagePlatform("linux", "amd64", ""), new ImagePlatform("linux", "arm", "v7")], manifest.Platforms);
    }

    [Fact]
    public async Task Inspect_ImageForOnePlatform_ReadsItsConfiguration()
    {
        using var resolver = new ImageResolver(
            handler: new Registry(this, static request =>
                request.RequestUri!.AbsolutePath.Contains("/blobs/", StringComparison.Ordinal)
                    ? new HttpResponseMessage(HttpStatusCode.OK)
                    {
                        Content = new StringContent("""{"os":"linux","architecture":"arm64"}"""),
                    }
                    : new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("""{"config":{"digest":"sha256:c1"}}""") }
            )
        );

        ImageManifest manifest = await resolver.InspectAsync(
            $"registry.example.com/app@{Digest}",
            cancellationToken: TestContext.Current.CancellationToken
        );

        Assert.Equal(Digest, manifest.Digest);
        Assert.Equal([new ImagePlatform("linux", "arm64", "")], manifest.Platforms);
        Assert.Equal(
            [$"https://registry.example.com/v2/app/manifests/{Digest}", "https://registry.example.com/v2/app/blobs/sha256:c1"],
            _requests
        );
    }

    [Fact]
    public void ApplyTo_Service_SetsImageAndPlatforms()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web").Image("nginx").Constraint("node.role==worker");

        new ResolvedImage($"nginx@{Digest}", [new Platform { Os = "linux" }]).ApplyTo(spec);

        Assert.Equal($"nginx@{Digest}", spec.Task.Container.Image);
        Assert.Equal("linux", Assert.Single(spec.Task.Placement.Platforms).Os);
        Assert.Single(spec.Task.Placement.Constraints);
    }

    private static HttpResponseMessage Manifest() =>
        new(HttpStatusCode.OK)
        {
            Headers = { { "Docker-Content-Digest", Digest } },
            Content = new StringContent(Index, Encoding.UTF8, "application/json"),
        };

    private static HttpResponseMessage Challenge(string text)
    {
        var response = new HttpResponseMessage(HttpStatusCode.Unauthorized);
        response.Headers.TryAddWithoutValidation("WWW-Authenticate", text.Trim());
        return response;
    }

    private sealed class Registry(ImageResolverTests test, Func<HttpRequestMessage, HttpResponseMessage> respond) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            test._requests.Add(request.RequestUri!.AbsoluteUri);
            return Task.FromResult(respond(request));
        }
    }

    private sealed class SilentRegistry : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
            throw new InvalidOperationException("unreachable");
        }
    }
}
