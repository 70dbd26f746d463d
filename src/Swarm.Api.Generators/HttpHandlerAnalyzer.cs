// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Swarm.Api.Generators;

/// <summary>Rejects HTTP clients that bypass <c>SendOnceHandler</c>, because .NET would resend their requests.</summary>
/// <remarks>
/// The banned API analyzer cannot do this: it has one severity for all of its symbols, and I/O adapters turn it off. This rule cannot be
/// configured or suppressed.
/// </remarks>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class HttpHandlerAnalyzer : DiagnosticAnalyzer
{
    private const string SendOnce = "SendOnceHandler";
    private const string ProxyFactory = "ForwarderHttpClientFactory";

#pragma warning disable RS2008 // The analyzer is not published, so it has no releases to track.
    private static readonly DiagnosticDescriptor Rule = new(
        "SWARM002",
        "HTTP requests must go through SendOnceHandler",
        "{0} can resend a request that the server has acted on: {1}",
        "Reliability",
        DiagnosticSeverity.Error,
        isEnabledByDefault: true,
        customTags: WellKnownDiagnosticTags.NotConfigurable
    );
#pragma warning restore RS2008

    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => ImmutableArray.Create(Rule);

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.Analyze | GeneratedCodeAnalysisFlags.ReportDiagnostics);
        context.RegisterOperationAction(CheckCreation, OperationKind.ObjectCreation);
        context.RegisterOperationAction(CheckCall, OperationKind.Invocation);
        context.RegisterSymbolAction(CheckSubclass, SymbolKind.NamedType);
    }

    // Clients that are given a handler need no check, because an unwrapped handler cannot be created.
    private static void CheckCreation(OperationAnalysisContext context)
    {
        var creation = (IObjectCreationOperation)context.Operation;
        string? remedy = creation.Type?.Name switch
        {
            "SocketsHttpHandler" or "HttpClientHandler" or "WinHttpHandler" when !IsWrapped(creation) =>
                $"pass it directly to a new {SendOnce}",
            "HttpClient" when creation.Arguments.IsEmpty => $"pass a {SendOnce}, or in a sample, use IHttpClientFactory",
            "WebClient" or "ClientWebSocket" or "HubConnectionBuilder" => $"use an HttpClient with a {SendOnce}",
            ProxyFactory => $"derive from it, and return a {SendOnce} from WrapHandler",
            "DockerClientBuilder" => Require(creation, "WithTransportOptions"),
            _ => null,
        };
        Report(context, creation.Type, remedy);
    }

    // These methods create a handler themselves.
    private static void CheckCall(OperationAnalysisContext context)
    {
        var call = (IInvocationOperation)context.Operation;
        IMethodSymbol method = call.TargetMethod;
        string? remedy = method.Name switch
        {
            "ForAddress" when method.ContainingType.Name == "GrpcChannel" => Require(call, "HttpHandler"),
            "AddReverseProxy" => Require(call, "LoadFromSwarm"),
            "AddHttpClient" or "ConfigureHttpClientDefaults" => Require(call, "AddSwarmEndpoints"),
            "AddGrpcClient" or "MapForwarder" => $"create the client yourself, with a {SendOnce}",
            "Create" or "CreateHttp" when method.ContainingType.Name == "WebRequest" => $"use an HttpClient with a {SendOnce}",
            _ => null,
        };
        Report(context, method, remedy);
    }

    private static void CheckSubclass(SymbolAnalysisContext context)
    {
        var type = (INamedTypeSymbol)context.Symbol;
        string? remedy = type.BaseType?.Name switch
        {
            "HttpClient" or "HttpClientHandler" => $"use an HttpClient with a {SendOnce}",
            ProxyFactory when !Wraps(type) => $"return a {SendOnce} from WrapHandler",
            _ => null,
        };
        if (remedy is not null)
        {
            context.ReportDiagnostic(Diagnostic.Create(Rule, type.Locations[0], type.Name, remedy));
        }
    }

    private static bool Wraps(INamedTypeSymbol factory) =>
        factory
            .GetMembers("WrapHandler")
            .SelectMany(static method => method.DeclaringSyntaxReferences)
            .Any(static source => source.GetSyntax().DescendantTokens().Any(static token => token.ValueText == SendOnce));

    private static bool IsWrapped(IOperation handler)
    {
        IOperation? parent = handler.Parent;
        while (parent is IConversionOperation or ICoalesceOperation or IArgumentOperation)
        {
            parent = parent.Parent;
        }

        return parent is IObjectCreationOperation { Type.Name: SendOnce };
    }

    // Returns null if the enclosing member also calls or sets the member that makes the operation safe.
    private static string? Require(IOperation operation, string member)
    {
        IOperation body = operation;
        while (body.Parent is { } parent)
        {
            body = parent;
        }

        bool isUsed = body.Descendants()
            .Any(other =>
                (other is IInvocationOperation call && call.TargetMethod.Name == member)
                || (other is ISimpleAssignmentOperation { Target: IPropertyReferenceOperation target } && target.Property.Name == member)
            );
        return isUsed ? null : $"also use {member} in the same method";
    }

    private static void Report(OperationAnalysisContext context, ISymbol? symbol, string? remedy)
    {
        if (remedy is not null)
        {
            context.ReportDiagnostic(Diagnostic.Create(Rule, context.Operation.Syntax.GetLocation(), symbol?.Name, remedy));
        }
    }
}
