// SPDX-License-Identifier: Apache-2.0
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using Swarm.Api.Generators;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that the build rejects every way to create an HTTP client that can resend a request.</summary>
public sealed class HttpHandlerAnalyzerTests
{
    private const string Preamble = """
        #pragma warning disable
        using System;
        using System.Net.Http;
        using Docker.DotNet;
        using Grpc.Net.Client;
        using Microsoft.Extensions.DependencyInjection;
        using Swarm.Core.Internal;
        using Yarp.ReverseProxy.Forwarder;
        """;

    private static readonly string[] Rejected =
    [
        "object client = new HttpClient();",
        "HttpClient client = new();",
        "HttpClient client = new() { Timeout = TimeSpan.Zero };",
        "Func<HttpClient> create = () => new();",
        "object client = new HttpClient(new SocketsHttpHandler());",
        "object client = new HttpMessageInvoker(new HttpClientHandler());",
        "SocketsHttpHandler handler = new();",
        "object M() { var shared = new SocketsHttpHandler(); return new SendOnceHandler(shared); }",
        "object channel = GrpcChannel.ForAddress(\"http://a\");",
        "object channel = GrpcChannel.ForAddress(\"http://a\", new() { DisposeHttpClient = true });",
        "object factory = new ForwarderHttpClientFactory();",
        "class Factory : ForwarderHttpClientFactory;",
        "class Client : HttpClient;",
        "void M(IServiceCollection services) => services.AddReverseProxy();",
        "void M(IServiceCollection services) => services.AddHttpClient();",
        "object docker = new DockerClientBuilder().Build();",
        "object socket = new System.Net.WebSockets.ClientWebSocket();",
        "object request = System.Net.WebRequest.Create(\"http://a\");",
    ];

    private static readonly string[] Accepted =
    [
        "object client = new HttpClient(new SendOnceHandler(new SocketsHttpHandler { UseProxy = false }));",
        "SendOnceHandler M(HttpMessageHandler given) => new(given ?? new SocketsHttpHandler());",
        "object M(SendOnceHandler handler) => GrpcChannel.ForAddress(\"http://a\", new() { HttpHandler = handler });",
        "void M(IServiceCollection services) => services.AddReverseProxy().LoadFromSwarm();",
        "void M(IServiceCollection services) { services.AddHttpClient(); services.AddSwarmEndpoints(); }",
    ];

    // One compilation for all rows, because loading the references is the slow part.
    [Fact]
    public async Task Analyzer_EvenIfSuppressed_RejectsExactlyTheUnsafeClients()
    {
        IEnumerable<SyntaxTree> trees = Rejected
            .Concat(Accepted)
            .Select(static (member, i) => CSharpSyntaxTree.ParseText($"{Preamble}\nclass C{i} {{ {member} }}", path: member));
        CSharpCompilationOptions options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary).WithSpecificDiagnosticOptions(
            new Dictionary<string, ReportDiagnostic> { ["SWARM002"] = ReportDiagnostic.Suppress }
        );

        IEnumerable<Diagnostic> found = await CSharpCompilation
            .Create("User", trees, FolderTests.Assemblies, options)
            .WithAnalyzers([new HttpHandlerAnalyzer()])
            .GetAllDiagnosticsAsync(TestContext.Current.CancellationToken);

        Assert.Equal(
            Rejected.Select(static member => $"SWARM002 {member}").Order(StringComparer.Ordinal),
            found
                .Where(static d => d.Severity == DiagnosticSeverity.Error)
                .Select(static d => $"{d.Id} {d.Location.SourceTree?.FilePath}")
                .Order(StringComparer.Ordinal)
        );
    }
}
