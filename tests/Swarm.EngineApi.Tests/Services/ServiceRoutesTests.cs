// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Services;

public sealed class ServiceRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private const string Credentials = "eyJ1c2VybmFtZSI6ImFkYSJ9";

    private EngineApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Service_CreatedAndRemoved_HasDockersResponses()
    {
        EngineResponse created = await CreateAsync("life");
        string id = created.Json.GetProperty("ID").GetString()!;

        Assert.Equal((201, $$"""{"ID":"{{id}}","Warnings":null}""" + "\n"), (created.Status, created.Body));
        Assert.Equal(id, (await App.GetAsync("/v1.50/services/life?insertDefaults=false")).Json.GetProperty("ID").GetString());
        Assert.True(GetTask(await App.GetAsync("/services/life?insertDefaults=true")).TryGetProperty("RestartPolicy", out _));
        Assert.False(GetTask(await App.GetAsync("/services/life")).TryGetProperty("RestartPolicy", out _));

        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, "/services/life");
        Assert.Equal((200, "", "0"), (removed.Status, removed.Body, removed.Headers["Content-Length"]));
        Assert.Equal(404, (await App.GetAsync("/services/life")).Status);
    }

    [Fact]
    public async Task Update_AndRollback_ChangeTheSpec()
    {
        await CreateAsync("changed");
        EngineResponse updated = await UpdateAsync("changed", CreateSpec("changed", "nginx:2"));
        string afterUpdate = GetImage(await App.GetAsync("/services/changed"));
        EngineResponse rolledBack = await UpdateAsync("changed", CreateSpec("changed", "ignored"), "&rollback=previous");

        Assert.Equal((200, "{\"Warnings\":null}\n", "nginx:2"), (updated.Status, updated.Body, afterUpdate));
        Assert.Equal((200, "nginx:1"), (rolledBack.Status, GetImage(await App.GetAsync("/services/changed"))));
    }

    // 'docker service inspect --pretty' and 'docker service update' only show this message.
    [Fact]
    public async Task Update_ThatFitsNowhere_HasTheReasonInItsMessage()
    {
        await CreateAsync("waits");
        await UpdateAsync("waits", CreateSpec("waits", "nginx:2"));
        await EngineCluster.WaitAsync(App, state =>
            state.GetByName<Service>("waits") is { UpdateStatus: not null } service
            && state.TasksByService(service.Id).Any(static t => t.Status.Err.Length > 0 && t.Spec.Container.Image == "nginx:2")
        );

        JsonElement status = (await App.GetAsync("/services/waits")).Json.GetProperty("UpdateStatus");

        Assert.StartsWith(
            "update in progress: waits.1: no suitable node",
            status.GetProperty("Message").GetString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task List_Filters_SelectServices()
    {
        await CreateAsync("listed-one");
        await App.PostAsync(
            "/services/create",
            """{"Name":"listed-two","Labels":{"tier":"x"},"Mode":{"Global":{}},"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}"""
        );

        foreach (
            (string filters, string names) in ((string, string)[])
                [
                    ("""{"name":["listed"]}""", "listed-one listed-two"),
                    ("""{"name":["isted"]}""", ""),
                    ("""{"label":["tier=x"]}""", "listed-two"),
                    ("""{"name":["listed"],"mode":["replicated"]}""", "listed-one"),
                    ("""{"name":["listed"],"runtime":["process"]}""", ""),
                ]
        )
        {
            EngineResponse response = await App.GetAsync("/services" + EngineCluster.Filters(filters));
            Assert.Equal(names, string.Join(' ', response.Json.EnumerateArray().Select(GetName).Order(StringComparer.Ordinal)));
        }
    }

    [Fact]
    public async Task List_WithStatus_CountsTasks()
    {
        await CreateAsync("counted");
        string filters = EngineCluster.Filters("""{"name":["counted"]}""");

        JsonElement service = (await App.GetAsync($"/services{filters}&status=true")).Json[0];

        Assert.Equal("""{"RunningTasks":0,"DesiredTasks":2,"CompletedTasks":0}""", service.GetProperty("ServiceStatus").GetRawText());
        Assert.False((await App.GetAsync("/services" + filters)).Json[0].TryGetProperty("ServiceStatus", out _));
        Assert.False((await App.GetAsync($"/v1.40/services{filters}&status=true")).Json[0].TryGetProperty("ServiceStatus", out _));
    }

    [Fact]
    public async Task RegistryCredentials_AreStoredAndKept_ButNotReturned()
    {
        using var http = new HttpClient { BaseAddress = App.Address };
        using var content = new StringContent(CreateSpec("private", "registry.example.com/a:1"), Encoding.UTF8, "application/json");
        content.Headers.Add("X-Registry-Auth", Credentials);
        using HttpResponseMessage created = await http.PostAsync("/services/create", content, TestContext.Current.CancellationToken);
        Assert.Equal(201, (int)created.StatusCode);
        Assert.Equal(Credentials, GetStoredCredentials("private"));
        Assert.DoesNotContain(Credentials, (await App.GetAsync("/services/private")).Body, StringComparison.Ordinal);

        EngineResponse rejected = await UpdateAsync("private", CreateSpec("private", "a:2"), "&registryAuthFrom=previous-spec");
        Assert.Equal((500, "service does not have a previous spec"), (rejected.Status, rejected.Error));

        await UpdateAsync("private", CreateSpec("private", "registry.example.com/a:3"), "&registryAuthFrom=spec");
        Assert.Equal(Credentials, GetStoredCredentials("private"));
        await UpdateAsync("private", CreateSpec("private", "registry.example.com/a:4"), "&registryAuthFrom=previous-spec");
        Assert.Equal(Credentials, GetStoredCredentials("private"));
        await UpdateAsync("private", CreateSpec("private", "other.example.com/a:5"), "&registryAuthFrom=spec");
        Assert.Null(GetStoredCredentials("private"));
    }

    [Theory]
    [InlineData("GET", "/services/nosuch", null, 404, "service nosuch not found")]
    [InlineData("DELETE", "/services/nosuch", null, 404, "service nosuch not found")]
    [InlineData(
        "GET",
        "/services/x?insertDefaults=maybe",
        null,
        400,
        "invalid value for insertDefaults: maybe: strconv.ParseBool: parsing \"maybe\": invalid syntax"
    )]
    [InlineData("GET", "/services?filters=notjson", null, 400, "invalid filter")]
    [InlineData(
        "POST",
        "/services/nosuch/update",
        "{}",
        400,
        "invalid service version '': strconv.ParseUint: parsing \"\": invalid syntax"
    )]
    [InlineData("POST", "/services/nosuch/update?version=1", """{"Name":"raw"}""", 400, "mismatched Runtime and *Spec fields")]
    [InlineData(
        "POST",
        "/services/nosuch/update?version=1",
        """{"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""",
        404,
        "service nosuch not found"
    )]
    [InlineData(
        "POST",
        "/services/create",
        """{"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"BAD REF"}}}""",
        400,
        "rpc error: code = InvalidArgument desc = ContainerSpec: \"BAD REF\" is not a valid repository/tag"
    )]
    [InlineData(
        "POST",
        "/services/create",
        """{"Name":"bad name","TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""",
        400,
        "rpc error: code = InvalidArgument desc = name must be valid as a DNS name component"
    )]
    [InlineData(
        "POST",
        "/services/create",
        """{"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Placement":{"Constraints":["bogus"]}}}""",
        500,
        "rpc error: code = Unknown desc = constraint expected one operator from ==, !="
    )]
    [InlineData(
        "POST",
        "/services/create",
        """{"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Networks":[{"Target":"nosuchnet"}]}}""",
        404,
        "network nosuchnet not found"
    )]
    [InlineData(
        "POST",
        "/services/create",
        """
            {"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"a"}},"EndpointSpec":{"Mode":"dnsrr","Ports":[
            {"Protocol":"tcp","TargetPort":80,"PublishedPort":8096,"PublishMode":"ingress"}]}}
            """,
        400,
        "rpc error: code = InvalidArgument desc = EndpointSpec: port published with ingress mode can't be used with dnsrr mode"
    )]
    [InlineData(
        "POST",
        "/services/create",
        """
            {"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"a"}},"EndpointSpec":{"Ports":[
            {"Protocol":"tcp","TargetPort":80,"PublishedPort":8097},{"Protocol":"tcp","TargetPort":81,"PublishedPort":8097}]}}
            """,
        400,
        "rpc error: code = InvalidArgument desc = EndpointSpec: duplicate published ports provided"
    )]
    public async Task Request_Invalid_HasDockersError(string method, string path, string? body, int status, string text)
    {
        EngineResponse response = await App.SendAsync(new HttpMethod(method), path, body);

        Assert.Equal((status, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task Request_ConflictWithAService_HasDockersError()
    {
        const string Ports = ""","EndpointSpec":{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":8095}]}}""";
        string id = (await App.PostAsync("/services/create", CreateSpec("p1", "a")[..^1] + Ports)).Json.GetProperty("ID").GetString()!;

        foreach (
            (EngineResponse response, int status, string text) in ((EngineResponse, int, string)[])
                [
                    (
                        await CreateAsync("p1"),
                        409,
                        "AlreadyExists desc = name conflicts with an existing object: service p1 already exists"
                    ),
                    (
                        await App.PostAsync("/services/create", CreateSpec("p2", "a")[..^1] + Ports),
                        400,
                        $"InvalidArgument desc = port '8095' is already in use by service 'p1' ({id}) as an ingress port"
                    ),
                    (
                        await App.PostAsync("/services/p1/update?version=3", CreateSpec("p1", "a")),
                        500,
                        "Unknown desc = update out of sequence"
                    ),
                    (
                        await App.PostAsync("/services/p1/update?version=999999", CreateSpec("p3", "a")),
                        501,
                        "Unimplemented desc = renaming services is not supported"
                    ),
                    (
                        await UpdateAsync("p1", CreateSpec("p1", "a"), "&rollback=previous"),
                        400,
                        $"FailedPrecondition desc = service {id} does not have a previous spec"
                    ),
                ]
        )
        {
            Assert.Equal((status, $"rpc error: code = {text}"), (response.Status, response.Error));
        }
    }

    [Fact]
    public async Task Update_UnknownOptions_HaveDockersErrors()
    {
        await CreateAsync("options");

        Assert.Equal(
            "unrecognized rollback option next",
            (await UpdateAsync("options", CreateSpec("options", "a"), "&rollback=next")).Error
        );
        Assert.Equal(
            "unsupported registryAuthFrom value",
            (await UpdateAsync("options", CreateSpec("options", "a"), "&registryAuthFrom=x")).Error
        );
    }

    [Fact]
    public async Task GlobalService_NoNodeIsSuitable_HasAWarningWithTheReason()
    {
        const string Spec = """
            {"Name":"nowhere","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Placement":{"Constraints":["node.labels.disk==fast"]}},"Mode":{"Global":{}}}
            """;

        foreach (
            EngineResponse response in (EngineResponse[])[await App.PostAsync("/services/create", Spec), await UpdateAsync("nowhere", Spec)]
        )
        {
            string? warning = Assert.Single(response.Json.GetProperty("Warnings").EnumerateArray()).GetString();
            Assert.StartsWith("service nowhere is pending because no node can run it. ", warning, StringComparison.Ordinal);
        }
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Service_ThatCanNeverRun_IsShownAsPausedSoThatTheCliStopsWaiting()
    {
        const string Spec = """
            {"Name":"huge","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Resources":{"Reservations":{"MemoryBytes":1000000000000000}}}}
            """;
        await App.PostAsync("/services/create", Spec);

        await Eventually.TrueAsync("the service is shown as paused", async () =>
            (await App.GetAsync("/services/huge")).Json.TryGetProperty("UpdateStatus", out JsonElement update)
            && update.GetProperty("State").GetString() == "paused"
        );

        Assert.Null(_cluster.State.GetByName<Service>("huge")!.UpdateStatus);
    }

    [Fact]
    public async Task Service_WithTwoWritersOnAVolume_HasAWarning()
    {
        const string Spec = """
            {"Name":"db","TaskTemplate":{"ContainerSpec":{"Image":"a","Mounts":[{"Type":"volume","Source":"rows","Target":"/d"}]}},
             "UpdateConfig":{"Order":"start-first"}}
            """;

        Assert.Contains("two tasks will write to rows", (await App.PostAsync("/services/create", Spec)).Body, StringComparison.Ordinal);
    }

    private static string CreateSpec(string name, string image) =>
        $$"""{"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"{{image}}"} },"Mode":{"Replicated":{"Replicas":2} } }""";

    private static string GetName(JsonElement service) => service.GetProperty("Spec").GetProperty("Name").GetString()!;

    private static JsonElement GetTask(EngineResponse response) => response.Json.GetProperty("Spec").GetProperty("TaskTemplate");

    private static string GetImage(EngineResponse response) =>
        GetTask(response).GetProperty("ContainerSpec").GetProperty("Image").GetString()!;

    private string? GetStoredCredentials(string name) =>
        _cluster.State.GetByName<Service>(name)!.Spec.Task.Container.PullOptions?.RegistryAuth;

    private Task<EngineResponse> CreateAsync(string name) => App.PostAsync("/services/create", CreateSpec(name, "nginx:1"));

    // The managers also write the service, for example to record the update status.
    private Task<EngineResponse> UpdateAsync(string name, string spec, string query = "") =>
        EngineKit.UpdateAsync(async () =>
        {
            ulong version = (await App.GetAsync($"/services/{name}")).Json.GetProperty("Version").GetProperty("Index").GetUInt64();
            return await App.PostAsync(FormattableString.Invariant($"/services/{name}/update?version={version}{query}"), spec);
        });
}
