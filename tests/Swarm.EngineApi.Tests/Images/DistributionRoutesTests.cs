// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Images;

public sealed class DistributionRoutesTests
{
    private const string Digest = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    private const string Path = "/v1.50/distribution/127.0.0.1:5000/busybox:latest/json";

    private readonly FixedEngine _engine = new();

    [Fact]
    public async Task Get_EngineResponds_IsForwarded()
    {
        await using var kit = new EngineKit();
        EngineApp app = await StartAsync(kit);

        Assert.Equal(FixedEngine.Response, (await app.GetAsync(Path)).Json.GetString());
    }

    [Fact]
    public async Task Get_EngineIsStopped_AsksTheRegistry()
    {
        _engine.IsStopped = true;
        await using var kit = new EngineKit();
        EngineApp app = await StartAsync(kit);

        EngineResponse found = await app.GetAsync(Path);
        EngineResponse missing = await app.GetAsync("/distribution/127.0.0.1:5000/nosuch/json");

        Assert.Equal(
            $$"""{"mediaType":"application/vnd.oci.image.index.v1+json","digest":"{{Digest}}","size":66}""",
            found.Json.GetProperty("Descriptor").GetRawText()
        );
        Assert.Equal("""[{"architecture":"amd64","os":"linux"}]""", found.Json.GetProperty("Platforms").GetRawText());
        Assert.Equal(404, missing.Status);
        MessageAssert.Mentions(missing.Error, "no image 127.0.0.1:5000/nosuch");
    }

    [Fact]
    public async Task Get_OtherPath_HasDockersError()
    {
        await using var kit = new EngineKit();
        EngineApp app = await StartAsync(kit);

        EngineResponse response = await app.GetAsync("/distribution/busybox");

        Assert.Equal((404, "page not found"), (response.Status, response.Error));
    }

    private Task<EngineApp> StartAsync(EngineKit kit) =>
        kit.StartAsync(configure: services =>
        {
            services.AddSingleton<INodeEngine>(_engine);
            services.AddSingleton(new ImageResolver(handler: new Registry()));
        });

    private sealed class Registry : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(
                request.RequestUri!.AbsolutePath == "/v2/busybox/manifests/latest"
                    ? new HttpResponseMessage(HttpStatusCode.OK)
                    {
                        Headers = { { "Docker-Content-Digest", Digest } },
                        Content = new StringContent(
                            """{"manifests":[{"platform":{"architecture":"amd64","os":"linux"}}]}""",
                            Encoding.UTF8,
                            "application/vnd.oci.image.index.v1+json"
                        ),
                    }
                    : new HttpResponseMessage(HttpStatusCode.NotFound)
            );
    }
}
