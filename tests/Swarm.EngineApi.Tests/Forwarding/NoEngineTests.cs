// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Sends engine requests to nodes that have no engine.</summary>
public sealed class NoEngineTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    // 'docker inspect NAME' tries each object type until it gets a status other than 404.
    [Theory]
    [InlineData("/v1.50/containers/web/json", "No such container: web")]
    [InlineData("/images/web/json", "No such image: web:latest")]
    [InlineData("/images/localhost:5000/a/web/json", "No such image: localhost:5000/a/web:latest")]
    [InlineData("/images/web:1/json", "No such image: web:1")]
    [InlineData("/plugins/web/json", "plugin \"web\" not found")]
    public async Task Inspect_AnyName_IsNotFound(string path, string text)
    {
        EngineApp app = await StartAsync(engine: null);

        EngineResponse response = await app.GetAsync(path);

        Assert.Equal((404, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task OtherRequests_EngineIsNotConfigured_FailWithTheReason()
    {
        EngineApp app = await StartAsync(engine: null);

        EngineResponse list = await app.GetAsync("/containers/json");
        EngineResponse creation = await app.PostAsync("/containers/create", "{}");

        Assert.Equal((503, NoEngine.NotConfigured), (list.Status, list.Error));
        Assert.Equal((503, NoEngine.NotConfigured), (creation.Status, creation.Error));
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Requests_EngineWasNeverStarted_FailWithTheReason()
    {
        EngineApp app = await StartAsync(new Uri("unix:///nonexistent/docker.sock"));

        EngineResponse list = await app.GetAsync("/containers/json");

        Assert.Equal(503, list.Status);
        Assert.Contains("/nonexistent/docker.sock cannot be reached: the socket does not exist", list.Error, StringComparison.Ordinal);
        Assert.Equal(404, (await app.GetAsync("/containers/web/json")).Status);
    }

    [Theory]
    [InlineData("GET", "/nosuchpath")]
    [InlineData("POST", "/v1.50/nosuchpath")]
    [InlineData("PUT", "/v1.50/swarm")]
    [InlineData("GET", "/services/web/update?version=1")]
    public async Task Path_ThatNobodyHas_IsNotFound(string method, string path)
    {
        EngineApp app = await StartAsync(engine: null);

        EngineResponse response = await app.SendAsync(new HttpMethod(method), path);

        Assert.Equal((404, "page not found"), (response.Status, response.Error));
    }

    [Fact]
    public async Task DiskUsage_IsEmpty()
    {
        EngineApp app = await StartAsync(engine: null);

        EngineResponse usage = await app.GetAsync("/v1.50/system/df");

        Assert.Equal("""{"LayersSize":0,"Images":[],"Containers":[],"Volumes":[],"BuildCache":[]}""" + "\n", usage.Body);
    }

    private Task<EngineApp> StartAsync(Uri? engine) =>
        _kit.StartAsync(configure: services => services.Configure<DockerEngineApiOptions>(o => o.Engine = engine));
}
