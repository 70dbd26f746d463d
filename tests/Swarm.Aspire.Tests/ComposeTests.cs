// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Swarm.Api;
using Swarm.Aspire.Tests.Support;
using Swarm.Compose;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;

namespace Swarm.Aspire.Tests;

/// <summary>Publishes applications, and reads the Compose files as <c>swarmctl stack deploy</c> does.</summary>
public sealed class ComposeTests : IDisposable
{
    private static readonly (string, string)[] _webVariables = [("WEB_IMAGE", "localhost/web:1")];
    private static readonly (string, string)[] _cacheVariables =
    [
        .. _webVariables,
        ("CACHE_PASSWORD", TestApplication.Password),
        ("CACHE_PASSWORD_URI", "p%2Bw"),
    ];

    private readonly TestApplication _application = new();

    public void Dispose() => _application.Dispose();

    [Fact]
    public async Task Publish_ReferenceToACache_ContainsThePasswordOnlyAsASecret()
    {
        Stack stack = await _application.PublishAsync(
            static builder => TestApplication.AddWeb(builder).WithReference(builder.AddRedis("cache")),
            _cacheVariables
        );

        ContainerSpec cache = Find(stack, "cache").Task.Container;
        ContainerSpec web = Find(stack, "web").Task.Container;
        Assert.Contains("ConnectionStrings__cache=cache:6379,password={{secret \"cache-password\"}}", web.Env);
        Assert.Contains("REDIS_PASSWORD={{secret \"cache-password\"}}", cache.Env);
        Assert.Equal(["/bin/sh"], cache.Command);
        Assert.Equal(["-c", "redis-server --requirepass $REDIS_PASSWORD"], cache.Args);
        Assert.Contains("cache-password", cache.Secrets.Select(static s => s.File.Name));
        SecretSpec password = stack.Secrets.Single(static s => s.Annotations.Name == "shop_cache-password");
        Assert.Equal(TestApplication.Password, password.Data.ToStringUtf8());
        string published = await ReadAsync("compose.yaml") + await ReadAsync("compose.env");
        Assert.DoesNotContain(TestApplication.Password, published, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Publish_WebPage_CanBeUpdatedWithoutFailedRequests()
    {
        Stack stack = await _application.PublishAsync(
            static builder =>
                TestApplication
                    .AddWeb(builder)
                    .WithHttpEndpoint(port: 80)
                    .WithExternalHttpEndpoints()
                    .WithHttpProbe(ProbeType.Readiness, "/health")
                    .WithReplicas(3),
            _webVariables
        );

        ServiceSpec web = Find(stack, "web");
        Assert.Equal((3UL, UpdateConfig.Types.UpdateOrder.StartFirst), (web.Replicated.Replicas, web.Update.Order));
        Assert.Equal("2", web.Annotations.Labels[TaskSettings.StopDelayLabel.Name]);
        PortConfig port = Assert.Single(web.Endpoint.Ports);
        Assert.Equal((80U, 8080U), (port.PublishedPort, port.TargetPort));
        Assert.Contains("HTTP_PORTS=8080", web.Task.Container.Env);
        Assert.Equal(["8080", "/health"], web.Task.Container.Healthcheck.Test.TakeLast(2));
        Assert.Contains("http://127.0.0.1:$0$1", web.Task.Container.Healthcheck.Test[3], StringComparison.Ordinal);
    }

    /// <summary>The .NET templates add a launch profile with an endpoint to every project.</summary>
    [Fact]
    public async Task Publish_ProjectWithALaunchProfile_PublishesOnePort()
    {
        DirectoryInfo project = Directory.CreateTempSubdirectory("swarm-project-");
        await File.WriteAllTextAsync(
            Path.Combine(project.CreateSubdirectory("Properties").FullName, "launchSettings.json"),
            """{"profiles":{"http":{"commandName":"Project","applicationUrl":"http://localhost:5123"}}}""",
            TestContext.Current.CancellationToken
        );
        string file = Path.Combine(project.FullName, "Web.csproj");
        await File.WriteAllTextAsync(file, "<Project Sdk=\"Microsoft.NET.Sdk.Web\" />", TestContext.Current.CancellationToken);

        Stack stack = await _application.PublishAsync(
            builder =>
                builder.AddDotnetProject("web", file).WithEndpoint("http", static http => http.Port = 8080).WithExternalHttpEndpoints(),
            _webVariables
        );

        PortConfig port = Assert.Single(Find(stack, "web").Endpoint.Ports);
        Assert.Equal((8080U, 8080U), (port.PublishedPort, port.TargetPort));
        project.Delete(recursive: true);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData("200 OK", 0)]
    [InlineData("500 Internal Server Error", 1)]
    [Needs(TestMachine.Linux)]
    public async Task Probe_RunsInAContainer_AndExplainsAFailure(string status, int exitCode)
    {
        Stack stack = await _application.PublishAsync(
            static builder => TestApplication.AddWeb(builder).WithHttpEndpoint().WithHttpProbe(ProbeType.Readiness, "/health"),
            _webVariables
        );
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        int port = ((IPEndPoint)server.LocalEndpoint).Port;
        Task response = RespondAsync(server, status);

        string[] test = [.. Find(stack, "web").Task.Container.Healthcheck.Test.Skip(1)];
        test[3] = port.ToString(CultureInfo.InvariantCulture);
        ToolResult result = await Tool.RunProgramAsync(test[0], null, test[1..]);

        await response;
        Assert.Equal(exitCode, result.ExitCode);
        string expected = exitCode == 0 ? "" : $"http://127.0.0.1:{port}/health did not return a success status\n";
        Assert.Equal(expected, result.Output);
    }

    private static async Task RespondAsync(TcpListener server, string status)
    {
        using TcpClient client = await server.AcceptTcpClientAsync(TestContext.Current.CancellationToken);
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using var reader = new StreamReader(client.GetStream());
        while (await reader.ReadLineAsync(cancellation) is { Length: > 0 })
        {
            // The request ends with an empty line.
        }

        byte[] answer = Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        await client.GetStream().WriteAsync(answer, cancellation);
    }

    [Fact]
    public async Task Publish_ReferenceToAProject_UsesHttpAndTheNameOfTheService()
    {
        Stack stack = await _application.PublishAsync(
            static builder =>
            {
                IResourceBuilder<DotnetProjectResource> api = TestApplication.AddWeb(builder, "api").WithHttpEndpoint().WithHttpsEndpoint();
                TestApplication.AddWeb(builder).WithReference(api).WaitFor(api);
            },
            [.. _webVariables, ("API_IMAGE", "localhost/api:1")]
        );

        ServiceSpec web = Find(stack, "web");
        Assert.Contains("services__api__http__0=http://api:8080", web.Task.Container.Env);
        Assert.DoesNotContain(web.Task.Container.Env, static e => e.StartsWith("services__api__https", StringComparison.Ordinal));
        Assert.Equal("shop_api", web.Annotations.Labels[TaskSettings.StartAfterLabel]);
        Assert.Empty(Find(stack, "api").Endpoint.Ports);
        Assert.Equal("shop_default", Assert.Single(stack.Networks).Annotations.Name);
        Assert.All(stack.Services, static s => Assert.Equal("shop_default", Assert.Single(s.Task.Networks).Target));
        Assert.DoesNotContain(Find(stack, "api").Task.Container.Env, static e => e.StartsWith("HTTPS_PORTS", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Publish_Storage_NeverHasTwoWriters()
    {
        string settings = Path.Combine(Directory.CreateDirectory(_application.Output).FullName, "app.conf");
        await File.WriteAllTextAsync(settings, "color blue", TestContext.Current.CancellationToken);

        Stack stack = await _application.PublishAsync(builder =>
            builder
                .AddContainer("db", "postgres", "17")
                .WithVolume("data", "/var/lib/data")
                .WithBindMount(settings, "/etc/app.conf", isReadOnly: true)
        );

        ServiceSpec database = Find(stack, "db");
        Assert.Equal(UpdateConfig.Types.UpdateOrder.StopFirst, database.Update.Order);
        Assert.Equal("shop_data", Assert.Single(database.Task.Container.Mounts).Source);
        Assert.Equal("/etc/app.conf", Assert.Single(database.Task.Container.Configs).File.Name);
        Assert.Equal("color blue", Assert.Single(stack.Configs).Data.ToStringUtf8());
    }

    [Fact]
    public async Task Publish_SpecialTexts_StayAsTheyAre()
    {
        Stack stack = await _application.PublishAsync(static builder =>
        {
            IResourceBuilder<ParameterResource> color = builder.AddParameter("color", "dark blue");
            builder
                .AddContainer("app", "app", "1")
                .WithEnvironment("TEXT", "$HOME {{.Node.ID}} ${X}")
                .WithEnvironment("COLOR", color)
                .WithEnvironment("BOTH", $"$color={color}")
                .WithArgs("$1", "{{x}}");
        });

        ContainerSpec app = Find(stack, "app").Task.Container;
        Assert.Equal(["BOTH=$color=dark blue", "COLOR=dark blue", """TEXT=$HOME {{"{{"}}.Node.ID}} ${X}"""], app.Env);
        Assert.Equal(["$1", "{{x}}"], app.Args);
    }

    // Without quoting or escaping, these strings would mean something else in the Compose file or the environment file.
    [Fact]
    public async Task Publish_TextsWithAnotherMeaning_ArriveUnchanged()
    {
        string[] texts =
        [
            "007",
            "1.10",
            "0x1F",
            "yes",
            "Off",
            "null",
            "~",
            "a: b",
            "a #b",
            "#a",
            "- a",
            "[a",
            "{a}",
            "'a'",
            "\"a\"",
            "it's \"a\"",
            "$HOME ${X} $$",
            "C:\\new\\",
            " a ",
            "a\nb\n",
            "a\r\nb",
            "\ta\t",
            "it's $5\n\\n",
            "é 😀",
        ];

        Stack stack = await _application.PublishAsync(builder =>
        {
            IResourceBuilder<ContainerResource> app = builder.AddContainer("app", "app", "1");
            for (int i = 0; i < texts.Length; i++)
            {
                app.WithEnvironment($"TEXT{i}", texts[i]).WithEnvironment($"VALUE{i}", builder.AddParameter($"value{i}", texts[i]));
            }
        });

        Assert.Equal(
            texts.SelectMany(static (text, i) => new[] { $"TEXT{i}={text}", $"VALUE{i}={text}" }).Order(StringComparer.Ordinal),
            Find(stack, "app").Task.Container.Env.Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public async Task Publish_SimilarNames_HaveTheirOwnVariables()
    {
        Stack stack = await _application.PublishAsync(
            static builder =>
            {
                IResourceBuilder<ParameterResource> color = builder.AddParameter("web-image", "blue");
                IResourceBuilder<ParameterResource> key = builder.AddParameter("key", "a+b", secret: true);
                IResourceBuilder<ParameterResource> other = builder.AddParameter("key-uri", "c", secret: true);
                TestApplication.AddWeb(builder).WithEnvironment("COLOR", color).WithEnvironment("KEYS", $"{key:uri} {other}");
            },
            ("WEB_IMAGE_2", "localhost/web:1"),
            ("KEY_URI", "c"),
            ("KEY_URI_2", "a%2Bb")
        );

        ContainerSpec web = Find(stack, "web").Task.Container;
        Assert.Equal("localhost/web:1", web.Image);
        Assert.Contains("COLOR=blue", web.Env);
        Assert.Contains("""KEYS={{secret "key-uri-2"}} {{secret "key-uri"}}""", web.Env);
        Assert.Equal(
            ["shop_key-uri-2=a%2Bb", "shop_key-uri=c"],
            stack.Secrets.Select(static s => $"{s.Annotations.Name}={s.Data.ToStringUtf8()}").Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public async Task Publish_ReferencesWithAFormat_AreEncodedAsInAspire()
    {
        Stack stack = await _application.PublishAsync(static builder =>
        {
            IResourceBuilder<ParameterResource> account = builder.AddParameter("account", "a+b");
            IResourceBuilder<ConnectionStringResource> queue = builder.AddConnectionString(
                "queue",
                ReferenceExpression.Create($"amqp://{account:URI}@queue")
            );
            builder.AddContainer("app", "app", "1").WithEnvironment("NEXT", $"?next={queue:uri}").WithEnvironment("QUEUE", $"{queue}");
        });

        Assert.Equal(["NEXT=?next=amqp%3A%2F%2Fa%252Bb%40queue", "QUEUE=amqp://a%2Bb@queue"], Find(stack, "app").Task.Container.Env);
    }

    [Fact]
    public async Task Publish_ResourceThatOthersWaitFor_IsAJob()
    {
        Stack stack = await _application.PublishAsync(static builder =>
        {
            IResourceBuilder<ContainerResource> migration = builder.AddContainer("migration", "migration", "1");
            builder.AddContainer("app", "app", "1").WaitForCompletion(migration);
        });

        Assert.Equal(ServiceSpec.ModeOneofCase.ReplicatedJob, Find(stack, "migration").ModeCase);
        Assert.Empty(stack.Warnings);
    }

    [Fact]
    public async Task PublishAsSwarmService_WrongKey_NamesTheKey()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _application.PublishAsync(static builder =>
                builder.AddContainer("app", "app", "1").PublishAsSwarmService(static service => service["memory_limit"] = "1g")
            )
        );

        Assert.Contains("memory_limit", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Publish_ReferenceToAProgram_ExplainsWhatToDo()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _application.PublishAsync(static builder =>
            {
                IResourceBuilder<ExecutableResource> tool = builder.AddExecutable("tool", "tool", ".").WithHttpEndpoint(targetPort: 5000);
                builder.AddContainer("app", "app", "1").WithEnvironment("TOOL", tool.GetEndpoint("http"));
            })
        );

        Assert.Contains("use PublishAsDockerFile", error.Message, StringComparison.Ordinal);
    }

    private static ServiceSpec Find(Stack stack, string name) => stack.Services.Single(s => s.Annotations.Name == "shop_" + name);

    private Task<string> ReadAsync(string file) =>
        File.ReadAllTextAsync(Path.Combine(_application.Output, file), TestContext.Current.CancellationToken);
}
