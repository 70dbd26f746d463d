// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Secrets;

/// <summary>Secrets and configs have the same routes.</summary>
public sealed class DataRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private EngineApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("secret", """{"Name":"life","Labels":{"env":"dev"}}""")]
    [InlineData("config", """{"Name":"life","Labels":{"env":"dev"},"Data":"eA=="}""")]
    public async Task Object_CreatedChangedAndRemoved_HasDockersResponses(string kind, string spec)
    {
        EngineResponse created = await App.PostAsync($"/{kind}s/create", """{"Name":"life","Labels":{"env":"dev"},"Data":"eA=="}""");
        string id = created.Json.GetProperty("ID").GetString()!;
        JsonElement found = (await App.GetAsync($"/{kind}s/life")).Json;
        ulong version = found.GetProperty("Version").GetProperty("Index").GetUInt64();
        EngineResponse changed = await App.PostAsync(
            FormattableString.Invariant($"/{kind}s/{id}/update?version={version}"),
            """{"Name":"life","Labels":{"env":"prod"}}"""
        );
        EngineResponse list = await App.GetAsync($"/{kind}s" + EngineCluster.Filters("""{"label":["env=prod"],"name":["lif"]}"""));
        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, $"/{kind}s/{id[..10]}");

        Assert.Equal((201, $$"""{"ID":"{{id}}"}""" + "\n"), (created.Status, created.Body));
        Assert.Equal(spec, found.GetProperty("Spec").GetRawText());
        Assert.Equal((200, ""), (changed.Status, changed.Body));
        Assert.Equal(id, Assert.Single(list.Json.EnumerateArray()).GetProperty("ID").GetString());
        Assert.Equal((204, ""), (removed.Status, removed.Body));
        Assert.Equal(404, (await App.GetAsync($"/{kind}s/life")).Status);
    }

    [Theory]
    [InlineData("secret")]
    [InlineData("config")]
    public async Task Request_Invalid_HasDockersError(string kind)
    {
        await App.PostAsync($"/{kind}s/create", """{"Name":"known","Data":"eA=="}""");
        await AssertErrorAsync(HttpMethod.Get, $"/{kind}s/nosuch", null, 404, $"{kind} nosuch not found");
        await AssertErrorAsync(HttpMethod.Delete, $"/{kind}s/nosuch", null, 404, $"{kind} nosuch not found");
        await AssertErrorAsync(HttpMethod.Post, $"/{kind}s/known/update", "{}", 400, $"invalid {kind} version");
        await AssertErrorAsync(
            HttpMethod.Post,
            $"/{kind}s/known/update?version=999999",
            """{"Name":"known"}""",
            500,
            "rpc error: code = Unknown desc = update out of sequence"
        );
        await AssertErrorAsync(
            HttpMethod.Post,
            $"/{kind}s/create",
            """{"Name":"known","Data":"eA=="}""",
            409,
            $"rpc error: code = AlreadyExists desc = {kind} known already exists"
        );
        await AssertErrorAsync(
            HttpMethod.Post,
            $"/{kind}s/create",
            """{"Name":"bad name!","Data":"eA=="}""",
            400,
            "rpc error: code = InvalidArgument desc = invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, "
                + "and the start and end character must be [a-zA-Z0-9]"
        );
        await AssertErrorAsync(
            HttpMethod.Post,
            $"/v1.36/{kind}s/create",
            """{"Name":"t","Data":"eA==","Templating":{"Name":"golang"}}""",
            400,
            $"{kind} templating is not supported on the specified API version: 1.36"
        );
        await AssertErrorAsync(
            HttpMethod.Get,
            $"/{kind}s" + EngineCluster.Filters("""{"bogus":["a"]}"""),
            null,
            400,
            "invalid filter 'bogus'"
        );
    }

    [Theory]
    [InlineData("secret", "Secrets", "SecretID", "SecretName")]
    [InlineData("config", "Configs", "ConfigID", "ConfigName")]
    public async Task Remove_ObjectOfAService_IsRejectedWithDockersText(string kind, string list, string idName, string nameName)
    {
        string id = (await App.PostAsync($"/{kind}s/create", """{"Name":"used","Data":"eA=="}""")).Json.GetProperty("ID").GetString()!;
        EngineResponse service = await App.PostAsync(
            "/services/create",
            $$"""
            {"Name":"{{kind}}-user","TaskTemplate":{"ContainerSpec":{"Image":"nginx","{{list}}":[
            {"File":{"Name":"f","UID":"0","GID":"0","Mode":292},"{{idName}}":"{{id}}","{{nameName}}":"used"}]} } }
            """
        );

        Assert.Equal(201, service.Status);
        await AssertErrorAsync(
            HttpMethod.Delete,
            $"/{kind}s/used",
            null,
            400,
            $"rpc error: code = InvalidArgument desc = {kind} 'used' is in use by the following service: {kind}-user"
        );
    }

    // docker stack deploy finds an object by name, updates it by ID, and gives its services the ID from a list response.
    [Theory]
    [InlineData("secret")]
    [InlineData("config")]
    public async Task StackObject_WithVersions_HasItsNameAndDataAsDockerExpects(string kind)
    {
        const string Stack = "\"com.docker.stack.namespace\":\"st\"";
        string list = $"/{kind}s" + EngineCluster.Filters("""{"name":["st_pw"]}""");
        string first = await CreateAsync($$"""{"Name":"st_pw","Labels":{ {{Stack}} },"Data":"MQ=="}""");

        // swarmctl stack deploy with new data.
        string second = await CreateAsync(
            $$"""{"Name":"st_pw.v2","Labels":{ {{Stack}},"swarm.ext.v1.version-of":"st_pw","swarm.ext.v1.version":"2"},"Data":"Mg=="}"""
        );
        Assert.Equal($"st_pw {second}, st_pw.v1 {first}", await ListAsync());

        // The Docker CLI compares a reference's name with the names in the list.
        string type = kind == "secret" ? "Secret" : "Config";
        await App.PostAsync(
            "/services/create",
            $$$"""
            {"Name":"reads-{{{kind}}}","TaskTemplate":{"ContainerSpec":{"Image":"nginx",
            "{{{type}}}s":[{"{{{type}}}ID":"{{{second}}}","{{{type}}}Name":"st_pw.v2","File":{"Name":"pw","UID":"0","GID":"0","Mode":292} }]} } }
            """
        );
        Assert.Contains($"\"{type}Name\":\"st_pw\"", (await App.GetAsync($"/services/reads-{kind}")).Body, StringComparison.Ordinal);
        Assert.Equal(200, (await App.SendAsync(HttpMethod.Delete, $"/services/reads-{kind}")).Status);

        await UpdateAsync("Mg==");
        Assert.Equal($"st_pw {second}, st_pw.v1 {first}", await ListAsync());

        await UpdateAsync("Mw==");
        string third = (await App.GetAsync($"/{kind}s/st_pw")).Json.GetProperty("ID").GetString()!;
        Assert.Equal($"st_pw {third}, st_pw.v1 {first}, st_pw.v2 {second}", await ListAsync());
        Assert.Equal(first, (await App.GetAsync($"/{kind}s/st_pw.v1")).Json.GetProperty("ID").GetString());

        Assert.Equal(204, (await App.SendAsync(HttpMethod.Delete, $"/{kind}s/st_pw")).Status);
        Assert.Equal("", await ListAsync());

        async Task<string> CreateAsync(string body) => (await App.PostAsync($"/{kind}s/create", body)).Json.GetProperty("ID").GetString()!;

        async Task UpdateAsync(string data)
        {
            JsonElement found = (await App.GetAsync($"/{kind}s/st_pw")).Json;
            string path = FormattableString.Invariant(
                $"/{kind}s/{found.GetProperty("ID")}/update?version={found.GetProperty("Version").GetProperty("Index").GetUInt64()}"
            );
            EngineResponse updated = await App.PostAsync(path, $$"""{"Name":"st_pw","Labels":{ {{Stack}} },"Data":"{{data}}"}""");
            Assert.Equal((200, ""), (updated.Status, updated.Body));
        }

        async Task<string> ListAsync() =>
            string.Join(
                ", ",
                (await App.GetAsync(list))
                    .Json.EnumerateArray()
                    .Select(static o => $"{o.GetProperty("Spec").GetProperty("Name")} {o.GetProperty("ID")}")
                    .Order(StringComparer.Ordinal)
            );
    }

    [Fact]
    public async Task List_Names_MatchesOnlyCompleteNamesOfSecrets()
    {
        await App.PostAsync("/secrets/create", """{"Name":"exact","Data":"eA=="}""");

        Assert.Equal(1, (await App.GetAsync("/secrets" + EngineCluster.Filters("""{"names":["exact"]}"""))).Json.GetArrayLength());
        Assert.Equal(0, (await App.GetAsync("/secrets" + EngineCluster.Filters("""{"names":["exac"]}"""))).Json.GetArrayLength());
    }

    private async Task AssertErrorAsync(HttpMethod method, string path, string? body, int status, string text)
    {
        EngineResponse response = await App.SendAsync(method, path, body);

        Assert.Equal((status, text), (response.Status, response.Error));
    }
}
