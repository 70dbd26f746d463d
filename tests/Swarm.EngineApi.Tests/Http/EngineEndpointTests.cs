// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Http;

/// <summary>Sends requests to test routes through a real web server.</summary>
public sealed class EngineEndpointTests : IAsyncLifetime
{
    private const int MaxBodyBytes = 64 * 1024;

    private readonly EngineKit _kit = new();
    private EngineApp _app = null!;

    public async ValueTask InitializeAsync() =>
        _app = await _kit.StartAsync(
            configure: static services => services.Configure<DockerEngineApiOptions>(static o => o.MaxBodyBytes = MaxBodyBytes),
            map: static routes =>
            {
                routes.Post("/test/echo", static async (_, request) =>
                    await request.WriteAsync(await request.ReadAsync<DockerDriver>(), 201)
                );
                routes.Post("/test/forwarded", static async (_, request) =>
                {
                    await request.ReadAsync<DockerDriver>();
                    using var reader = new StreamReader(request.Http.Request.Body);
                    await request.WriteAsync(Encoding.UTF8.GetBytes(await reader.ReadToEndAsync(request.Aborted)), "text/plain");
                });
                routes.Get("/test/{id}/version", static (_, request) => request.WriteAsync($"{request.Path("id")} {request.Version}"));
                routes.Get("/test/number", static (_, request) => request.WriteAsync($"{request.ObjectVersion("service")}"));
                routes.Get("/test/secret", static (_, request) => request.WriteAsync($"{request.ObjectVersion("secret")}"));
                routes.Get("/test/flags", static (_, request) => request.WriteAsync($"{request.Flag("a")} {request.StrictFlag("b")}"));
                routes.Get("/test/filters", static (_, request) => request.WriteAsync(request.ReadFilters("name")["name"].Single()));
                routes.Delete("/test/removed", static (_, request) => request.WriteEmptyAsync(StatusCodes.Status204NoContent));
                routes.Delete("/test/empty", static (_, request) => request.WriteEmptyAsync());
                routes.Get("/test/defect", static (_, _) => throw new InvalidOperationException("a defect"));
                routes.Get("/test/control", static (cluster, request) => request.WriteAsync($"{cluster.Control}"));
                routes.Get("/test/broken", static async (_, request) =>
                {
                    await request.Http.Response.WriteAsync("first", request.Aborted);
                    await request.Http.Response.Body.FlushAsync(request.Aborted);
                    throw EngineApiException.BadRequest("too late");
                });
            }
        );

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Theory]
    [InlineData("/test/x/version", "x 1.51")]
    [InlineData("/v1.50/test/x/version", "x 1.50")]
    [InlineData("/v1.24/test/a%20b/version", "a b 1.24")]
    public async Task Request_WithAndWithoutVersion_ReachesItsRoute(string path, string text)
    {
        EngineResponse response = await _app.GetAsync(path);

        Assert.Equal((200, $"\"{text}\"\n"), (response.Status, response.Body));
        Assert.Equal("application/json", response.Headers["Content-Type"]);
    }

    [Fact]
    public async Task Response_AlsoOfAnError_HasDockersHeaders()
    {
        foreach (string path in (string[])["/test/x/version", "/test/defect", "/v1.60/test/x/version", "/nosuchpath"])
        {
            EngineResponse response = await _app.GetAsync(path);

            Assert.Equal("1.51", response.Headers["Api-Version"]);
            Assert.Equal("false", response.Headers["Docker-Experimental"]);
            Assert.Equal("linux", response.Headers["Ostype"]);
            Assert.Matches(@"^Docker/\d+\.\d+\.\d+ \(linux\)$", response.Headers["Server"]);
        }
    }

    [Fact]
    public async Task Version_TooNew_IsRejectedAsJson_AndTooOldAsText()
    {
        EngineResponse tooNew = await _app.GetAsync("/v1.60/test/x/version");
        EngineResponse tooOld = await _app.GetAsync("/v1.10/test/x/version");

        Assert.Equal(
            (400, "{\"message\":\"client version 1.60 is too new. Maximum supported API version is 1.51\"}\n"),
            (tooNew.Status, tooNew.Body)
        );
        Assert.Equal(
            (400, "client version 1.10 is too old. Minimum supported API version is 1.24, please upgrade your client to a newer version\n"),
            (tooOld.Status, tooOld.Body)
        );
        Assert.Equal("text/plain; charset=utf-8", tooOld.Headers["Content-Type"]);
    }

    [Fact]
    public async Task Body_Json_IsReadAndReturned()
    {
        EngineResponse response = await _app.PostAsync("/test/echo", """{"name":"a","other":1}""", "application/json; charset=utf-8");

        Assert.Equal((201, "{\"Name\":\"a\"}\n"), (response.Status, response.Body));
        Assert.Equal("{}\n", (await _app.SendAsync(HttpMethod.Post, "/test/echo")).Body);
        Assert.Equal("""{"Name": "a"}""", (await _app.PostAsync("/test/forwarded", """{"Name": "a"}""")).Body);
    }

    [Theory]
    [InlineData("text/plain", "unsupported Content-Type header (text/plain): must be 'application/json'")]
    [InlineData("", "malformed Content-Type header (): mime: no media type")]
    public async Task Body_OtherContentType_IsRejectedWithDockersText(string type, string text)
    {
        EngineResponse response = await _app.PostAsync("/test/echo", "{}", type);

        Assert.Equal((400, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task Body_AboveTheLimit_IsRejected()
    {
        string atLimit = $$"""{"Name":"{{new string('a', MaxBodyBytes - 11)}}"}""";
        Assert.Equal(MaxBodyBytes, atLimit.Length);

        Assert.Equal(201, (await _app.PostAsync("/test/echo", atLimit)).Status);
        EngineResponse response = await _app.PostAsync("/test/echo", atLimit + " ");
        Assert.Equal(413, response.Status);
        MessageAssert.Mentions(response.Error, "too large", "65536 bytes");
    }

    [Theory]
    [InlineData("/test/number?version=7", 200, "7")]
    [InlineData("/test/number", 400, "invalid service version '': strconv.ParseUint: parsing \"\": invalid syntax")]
    [InlineData("/test/secret?version=x", 400, "invalid secret version")]
    [InlineData("/test/flags?a=yes&b=1", 200, "True True")]
    [InlineData("/test/flags?a=None", 200, "False False")]
    [InlineData("/test/flags?b=maybe", 400, "invalid value for b: maybe: strconv.ParseBool: parsing \"maybe\": invalid syntax")]
    [InlineData("/test/filters?filters=%7B%22name%22%3A%7B%22web%22%3Atrue%7D%7D", 200, "web")]
    [InlineData("/test/filters?filters=%7B%22bogus%22%3A%5B%22a%22%5D%7D", 400, "invalid filter 'bogus'")]
    [InlineData("/test/defect", 500, "internal error: a defect")]
    public async Task Query_ValidOrNot_HasDockersResponse(string path, int status, string text)
    {
        EngineResponse response = await _app.GetAsync(path);

        Assert.Equal((status, text), (response.Status, status == 200 ? response.Json.GetString()! : response.Error));
    }

    [Fact]
    public async Task Response_WithoutABody_HasDockersLength()
    {
        EngineResponse removed = await _app.SendAsync(HttpMethod.Delete, "/test/removed");
        EngineResponse empty = await _app.SendAsync(HttpMethod.Delete, "/v1.50/test/empty");

        Assert.Equal((204, ""), (removed.Status, removed.Body));
        Assert.Equal((200, "", "0"), (empty.Status, empty.Body, empty.Headers["Content-Length"]));
    }

    [Fact]
    public async Task Error_AfterTheStartOfTheResponse_BreaksTheConnection() =>
        await Assert.ThrowsAsync<HttpRequestException>(() => _app.GetAsync("/test/broken"));

    [Fact]
    public async Task Control_NodeWithoutACluster_IsRejectedWithDockersText()
    {
        EngineResponse response = await _app.GetAsync("/test/control");

        Assert.Equal((503, NodeStates.NoSwarm), (response.Status, response.Error));
    }

    [Fact]
    public async Task Ping_HeadAndGet_ReportTheStateOfTheNode()
    {
        EngineResponse head = await _app.SendAsync(HttpMethod.Head, "/_ping");
        Assert.Equal((200, "", "0", "inactive"), (head.Status, head.Body, head.Headers["Content-Length"], head.Headers["Swarm"]));

        await _app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        EngineResponse get = await _app.GetAsync("/_ping");
        Assert.Equal((200, "OK", "active/manager"), (get.Status, get.Body, get.Headers["Swarm"]));
        Assert.Equal("no-cache, no-store, must-revalidate", get.Headers["Cache-Control"]);
        Assert.Equal(200, (await _app.GetAsync("/test/control")).Status);
    }
}
