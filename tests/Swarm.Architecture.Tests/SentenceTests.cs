// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Swarm.Architecture.Tests;

/// <summary>Rejects code that compares with or searches for a multiword string, whether a literal or a constant.</summary>
public sealed partial class SentenceTests
{
    // Files that parse third-party messages or multiword names.
    private static readonly string[] Readers =
    [
        "SwarmKitTexts.cs",
        "EngineMessages.cs", // Docker Engine messages, on the engine's node
        "ImagePull.cs", // Docker Engine progress messages, which the Engine API forwards
        "NftClient.cs", // nft
        "DockerCredentials.cs", // Docker credential helpers
        "FileDescriptorBudget.cs", // Linux
        "CommandPosition.cs", // swarmctl argument names
        "ObjectNames.cs",
        "EngineTls.cs", // .NET
        "ServerLoggerFactory.cs", // Kestrel
    ];

    private static readonly string[] Searches = ["Contains", "StartsWith", "EndsWith", "IndexOf", "LastIndexOf", "Equals", "Split"];

    [Fact]
    [Slow]
    public void Code_ComparesNoSentence()
    {
        SyntaxTree[] files =
        [
            .. RepositoryRoot
                .Files("src", "*.cs")
                .Concat(RepositoryRoot.Files("samples", "*.cs"))
                .Select(static file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: RepositoryRoot.Relative(file))),
        ];

        string text = string.Join('\n', Find(files));
        Assert.True(text.Length == 0, $"Decide by a code, a field or a type, and not by the words of a message:\n{text}");
    }

    [Theory]
    [InlineData("e.Message.Contains(\"was removed\")", 1)]
    [InlineData("e.Message.Contains($\"node {id} was removed\")", 1)]
    [InlineData("e.Message == Waits", 1)]
    [InlineData("e.Message.StartsWith(A.Waits)", 1)]
    [InlineData("status is { Message: Waits or \"it ends\" }", 2)]
    [InlineData("e.Message switch { \"it ends\" => true }", 1)]
    [InlineData("e.Reason == \"data-fixed\"", 0)]
    [InlineData("state == State.Waits", 0)]
    [InlineData("Log(Waits)", 0)]
    public void Find_FindsEachForm(string condition, int count)
    {
        string code = $"class A {{ const string Waits = \"it waits\"; bool B() => {condition}; }}";

        Assert.Equal(count, Find([CSharpSyntaxTree.ParseText(code, cancellationToken: TestContext.Current.CancellationToken)]).Count());
    }

    private static IEnumerable<string> Find(SyntaxTree[] files)
    {
        HashSet<string> constants =
        [
            .. from file in files
            from field in file.GetRoot().DescendantNodes().OfType<FieldDeclarationSyntax>()
            where field.Modifiers.Any(SyntaxKind.ConstKeyword)
            from constant in field.Declaration.Variables
            where HasWords(constant.Initializer!.Value)
            select $"{GetTypeName(field)}.{constant.Identifier.Text}",
        ];
        return from file in files
            where !Readers.Contains(Path.GetFileName(file.FilePath))
            from value in file.GetRoot().DescendantNodes().SelectMany(GetCompared)
            where HasWords(value) || constants.Contains(value is IdentifierNameSyntax ? $"{GetTypeName(value)}.{value}" : value.ToString())
            select $"{file.FilePath}:{value.GetLocation().GetLineSpan().StartLinePosition.Line + 1}: {value}";
    }

    private static ExpressionSyntax[] GetCompared(SyntaxNode node) =>
        node switch
        {
            BinaryExpressionSyntax { OperatorToken.Text: "==" or "!=" or "is" } comparison => [comparison.Left, comparison.Right],
            ConstantPatternSyntax pattern => [pattern.Expression],
            CaseSwitchLabelSyntax label => [label.Value],
            InvocationExpressionSyntax call when IsSearch(call) => [.. call.ArgumentList.Arguments.Select(static a => a.Expression)],
            _ => [],
        };

    private static bool IsSearch(InvocationExpressionSyntax call) => Searches.Contains(call.Expression.GetLastToken().Text);

    private static bool HasWords(ExpressionSyntax value) =>
        value is LiteralExpressionSyntax or InterpolatedStringExpressionSyntax or BinaryExpressionSyntax { OperatorToken.Text: "+" }
        && value
            .DescendantTokens()
            .Any(static t =>
                t.Kind() is SyntaxKind.StringLiteralToken or SyntaxKind.InterpolatedStringTextToken && Words().IsMatch(t.ValueText)
            );

    private static string? GetTypeName(SyntaxNode node) => node.FirstAncestorOrSelf<TypeDeclarationSyntax>()?.Identifier.Text;

    [GeneratedRegex("[a-z]{2} [a-z]{2}")]
    private static partial Regex Words();
}
