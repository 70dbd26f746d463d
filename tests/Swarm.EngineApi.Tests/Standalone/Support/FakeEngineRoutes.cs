// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Standalone.Support;

/// <summary>The subset of the Engine API that <see cref="FakeEngine"/> implements. Responses have the same shape as Docker's.</summary>
internal static class FakeEngineRoutes
{
    public static void Map(IEndpointRouteBuilder routes, FakeEngine engine)
    {
        MapSystem(routes, engine);
        MapContainers(routes, engine);
        MapImages(routes, engine);
        MapObjects(routes, engine, "/networks", engine.Networks, static list => list);
        MapObjects(routes, engine, "/volumes", engine.Volumes, static list => new JsonObject { ["Volumes"] = list, ["Warnings"] = null });
    }

    private static void MapSystem(IEndpointRouteBuilder routes, FakeEngine engine)
    {
        routes.MapGet("/_ping", http =>
        {
            http.Response.Headers["Api-Version"] = engine.ApiVersion;
            return http.Response.WriteAsync("OK", http.RequestAborted);
        });
        routes.MapGet("/info", http => WriteAsync(http, engine.Info()));
        routes.MapGet("/events", http => engine.Subscribe().WriteAsync(http));
        routes.MapPost("/build", http => http.Response.WriteAsync($"built on {engine.Name}", http.RequestAborted));
    }

    private static void MapContainers(IEndpointRouteBuilder routes, FakeEngine engine)
    {
        routes.MapGet("/containers/json", http => WriteAsync(
                http,
                engine.Use(() =>
                    engine
                        .Containers.Values.Where(c => http.Request.Query["all"] == "1" || c["State"].GetText("Status") == "running")
                        .Select(static c =>
                            (JsonNode?)
                                new JsonObject
                                {
                                    ["Id"] = c.GetText("Id"),
                                    ["Names"] = new JsonArray([c.GetText("Name")]),
                                    ["Created"] = 1,
                                    ["State"] = c["State"].GetText("Status"),
                                }
                        )
                        .ToJson()
                )
            ));
        routes.MapPost("/containers/create", async http =>
        {
            JsonNode body = (await JsonNode.ParseAsync(http.Request.Body, cancellationToken: http.RequestAborted))!;
            string id = engine.Images.ContainsKey(body.GetText("Image"))
                ? engine.Create(http.Request.Query["name"].ToString() is { Length: > 0 } name ? name : "eager_tesla", body)
                : "";
            await (
                id.Length > 0
                    ? WriteAsync(http, new JsonObject { ["Id"] = id, ["Warnings"] = new JsonArray() }, 201)
                    : FailAsync(http, 404, $"No such image: {body.GetText("Image")}")
            );
        });
        routes.MapGet("/containers/{id}/json", http => RunAsync(http, engine, static container => container.ToJsonString()));
        routes.MapGet("/containers/{id}/logs", http =>
            RunAsync(http, engine, container => $"{container.GetText("Name")} on {engine.Name}")
        );
        routes.MapPost("/containers/{id}/start", http => RunAsync(http, engine, container =>
            {
                container["State"]!["Status"] = "running";
                engine.Publish("start", container.GetText("Id"));
                return "";
            }));
        routes.MapPost("/containers/{id}/rename", http => RunAsync(http, engine, container =>
            {
                container["Name"] = $"/{http.Request.Query["name"]}";
                engine.Publish("rename", container.GetText("Id"));
                return "";
            }));
        routes.MapDelete("/containers/{id}", http => RunAsync(http, engine, container =>
            {
                engine.Containers.TryRemove(container.GetText("Id"), out _);
                engine.Publish("destroy", container.GetText("Id"));
                return "";
            }));
        routes.MapPost("/containers/prune", http =>
            WriteAsync(http, new JsonObject { ["ContainersDeleted"] = new JsonArray([engine.Name]), ["SpaceReclaimed"] = 10 })
        );

        // An exec ID starts with the last character of the engine's name.
        routes.MapGet("/exec/{id}/json", http =>
            Get(http, "id")[0] == engine.Name[^1]
                ? WriteAsync(http, new JsonObject { ["ID"] = Get(http, "id") })
                : FailAsync(http, 404, $"No such exec instance: {Get(http, "id")}")
        );
        routes.MapPost("/exec/{id}/start", http => http.Response.WriteAsync($"output from {engine.Name}", http.RequestAborted));
    }

    private static void MapImages(IEndpointRouteBuilder routes, FakeEngine engine)
    {
        routes.MapGet("/images/json", http => WriteAsync(
                http,
                engine
                    .Images.Select(static i => new JsonObject
                    {
                        ["Id"] = i.Value,
                        ["RepoTags"] = new JsonArray([i.Key]),
                        ["Created"] = 1,
                    })
                    .ToJson()
            ));
        routes.MapGet("/images/{name}/json", http =>
            engine.Images.TryGetValue(Get(http, "name"), out string? id)
                ? WriteAsync(http, new JsonObject { ["Id"] = id })
                : FailAsync(http, 404, $"No such image: {Get(http, "name")}")
        );
        routes.MapGet("/images/get", http =>
            http.Response.WriteAsync($"{http.Request.Query["names"]} of {engine.Name}", http.RequestAborted)
        );
        routes.MapGet("/images/{name}/get", http => http.Response.WriteAsync(Get(http, "name"), http.RequestAborted));
        routes.MapPost("/images/load", async http =>
        {
            using var reader = new StreamReader(http.Request.Body);
            engine.Images[await reader.ReadToEndAsync(http.RequestAborted)] = "sha256:2";
            await WriteAsync(http, new JsonObject { ["stream"] = "Loaded image" });
        });
        routes.MapPost("/images/create", async http =>
        {
            string image = http.Request.Query["fromImage"].ToString();
            if (image.Contains(engine.Name, StringComparison.Ordinal))
            {
                await FailAsync(http, 404, $"pull access denied for {image}");
                return;
            }

            engine.Images[image] = "sha256:3";
            await http.Response.WriteAsync(
                $$"""{"status":"Pulling from {{image}}","id":"latest"}""" + "\n" + """{"status":"Status: Downloaded newer image"}""" + "\n",
                http.RequestAborted
            );
        });
        routes.MapDelete("/images/{name}", http =>
            engine.Images.TryRemove(Get(http, "name"), out _)
                ? WriteAsync(http, new JsonArray([new JsonObject { ["Untagged"] = Get(http, "name") }]))
                : FailAsync(http, 404, $"No such image: {Get(http, "name")}")
        );
    }

    private static void MapObjects(
        IEndpointRouteBuilder routes,
        FakeEngine engine,
        string path,
        ConcurrentDictionary<string, JsonObject> objects,
        Func<JsonArray, JsonNode> describe
    )
    {
        routes.MapGet(path, http => WriteAsync(http, describe(objects.Values.ToJson())));
        routes.MapGet(path + "/{name}", http =>
            Find(objects, Get(http, "name")) is { } found ? WriteAsync(http, found) : FailAsync(http, 404, $"{Get(http, "name")} not found")
        );
        routes.MapPost(path + "/create", async http =>
        {
            JsonNode body = (await JsonNode.ParseAsync(http.Request.Body, cancellationToken: http.RequestAborted))!;
            string name = body.GetText("Name");
            objects[name] = new JsonObject
            {
                ["Name"] = name,
                ["Id"] = $"{engine.Name}-{name}",
                ["Scope"] = "local",
                ["Labels"] = body["Labels"]?.DeepClone(),
            };
            await WriteAsync(http, new JsonObject { ["Id"] = $"{engine.Name}-{name}", ["Name"] = name }, 201);
        });
        routes.MapDelete(path + "/{name}", http =>
        {
            http.Response.StatusCode = objects.TryRemove(Find(objects, Get(http, "name"))?.GetText("Name") ?? "", out _) ? 204 : 404;
            return Task.CompletedTask;
        });
    }

    private static JsonObject? Find(ConcurrentDictionary<string, JsonObject> objects, string reference) =>
        objects.Values.FirstOrDefault(o => o.GetText("Name") == reference || o.GetText("Id") == reference);

    // An action without output returns 204.
    private static Task RunAsync(HttpContext http, FakeEngine engine, Func<JsonObject, string> run)
    {
        string? output = engine.Use(() => engine.Find(Get(http, "id")) is { } container ? run(container) : null);
        if (output is null)
        {
            return FailAsync(http, 404, $"No such container: {Get(http, "id")}");
        }

        http.Response.StatusCode = output.Length > 0 ? 200 : 204;
        return output.Length > 0 ? http.Response.WriteAsync(output, http.RequestAborted) : Task.CompletedTask;
    }

    private static string Get(HttpContext http, string part) => (string)http.GetRouteValue(part)!;

    private static Task FailAsync(HttpContext http, int status, string message) =>
        WriteAsync(http, new JsonObject { ["message"] = message }, status);

    private static Task WriteAsync(HttpContext http, JsonNode json, int status = 200)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = "application/json";
        return http.Response.WriteAsync(json.ToJsonString(), http.RequestAborted);
    }
}
