// SPDX-License-Identifier: Apache-2.0
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Swarm.Architecture.Tests;

/// <summary>Rejects C# constructs that are hard to read or depend on the checkout, where no analyzer does so.</summary>
public sealed class PlainStatementTests
{
    [Theory]
    [Slow]
    [InlineData("src")]
    [InlineData("samples")]
    public void Code_HasNoDenseForms(string folder)
    {
        IEnumerable<string> findings =
            from file in RepositoryRoot.Files(folder, "*.cs")
            from finding in Find(File.ReadAllText(file))
            select $"{RepositoryRoot.Relative(file)}:{finding}";

        string text = string.Join('\n', findings);
        Assert.True(text.Length == 0, text);
    }

    [Theory]
    [InlineData("(a, b) = (1, 2);", 1)]
    [InlineData("var (a, b) = (1, 2);", 1)]
    [InlineData("(a, b) = (b, a);", 0)]
    [InlineData("(a, b) = Split();", 0)]
    [InlineData("x = a ? 1 : b ? 2 : 3;", 1)]
    [InlineData("x = a ? (b ? 1 : 2) : 3;", 1)]
    [InlineData("x = a ?? (b ? 1 : 2);", 1)]
    [InlineData("x = a ? 1 : 2;", 0)]
    [InlineData("if (Read() is var a && a > 0) { }", 1)]
    [InlineData("return a = 1;", 1)]
    [InlineData("foreach (var a in b\n.Where(c)) { }", 1)]
    [InlineData("foreach (var a in b)\n{ }", 0)]
    [InlineData("x = \"\"\"\ncd /\nls\n\"\"\";", 1)]
    [InlineData("x = $\"\"\"\ncd {a}\nls\n\"\"\";", 1)]
    [InlineData("x = @\"cd /\nls\";", 1)]
    [InlineData("x = \"\"\"\ncd /\nls\n\"\"\"u8;", 1)]
    [InlineData("x = \"\"\"\ncd /\nls\n\"\"\".ReplaceLineEndings(\"\\n\");", 0)]
    [InlineData("x = \"\"\"\nls\n\"\"\";", 0)]
    [InlineData("x = \"cd /\\nls\";", 0)]
    public void Find_FindsEachForm(string code, int count) => Assert.Equal(count, Find(code).Count());

    private static IEnumerable<SyntaxNode> Parse(string code) => CSharpSyntaxTree.ParseText(code).GetRoot().DescendantNodes();

    private static IEnumerable<string> Find(string code) =>
        from node in Parse(code)
        let advice = GetAdvice(node)
        where advice is not null
        select $"{GetLine(node.GetFirstToken())}: {advice}";

    private static string? GetAdvice(SyntaxNode node) =>
        node switch
        {
            AssignmentExpressionSyntax assignment when AssignsSeveral(assignment) => "write one assignment in each statement",
            ConditionalExpressionSyntax choice when IsConditional(choice.WhenTrue) || IsConditional(choice.WhenFalse) => "use if or switch",
            BinaryExpressionSyntax fallback when fallback.IsKind(SyntaxKind.CoalesceExpression) && IsConditional(fallback.Right) =>
                "give the default value a name",
            IsPatternExpressionSyntax { Pattern: VarPatternSyntax { Designation: SingleVariableDesignationSyntax } } =>
                "declare the variable in its own statement",
            ReturnStatementSyntax result when result.Expression.IsKind(SyntaxKind.SimpleAssignmentExpression) =>
                "assign first, then return",
            CommonForEachStatementSyntax loop when HasLongHeader(loop) => "give the sequence a name",
            LiteralExpressionSyntax or InterpolatedStringExpressionSyntax when HasLineEndsOfItsFile(node) =>
                "call ReplaceLineEndings on this text: in a copy of the file with CRLF, the text has CRLF, which a shell rejects",
            _ => null,
        };

    private static bool HasLineEndsOfItsFile(SyntaxNode text) =>
        text.Parent is not MemberAccessExpressionSyntax { Name.Identifier.Text: nameof(string.ReplaceLineEndings) }
        && text.DescendantTokens(child => child is not InterpolationSyntax)
            .Where(static token => token.Parent is LiteralExpressionSyntax or InterpolatedStringTextSyntax)
            .Any(static token => token.Text.Contains('\n') && token.ValueText.Contains('\n'));

    private static bool AssignsSeveral(AssignmentExpressionSyntax assignment)
    {
        if (assignment.Right is not TupleExpressionSyntax values)
        {
            return false;
        }

        if (assignment.Left is not TupleExpressionSyntax targets)
        {
            return assignment.Left is DeclarationExpressionSyntax;
        }

        bool isSwap = targets
            .Arguments.Select(static a => a.ToString())
            .SequenceEqual(values.Arguments.Select(static a => a.ToString()).Reverse());
        return !isSwap;
    }

    private static bool IsConditional(ExpressionSyntax expression) =>
        expression is ConditionalExpressionSyntax or ParenthesizedExpressionSyntax { Expression: ConditionalExpressionSyntax };

    private static bool HasLongHeader(CommonForEachStatementSyntax loop) =>
        loop.AwaitKeyword.IsKind(SyntaxKind.None) && GetLine(loop.OpenParenToken) != GetLine(loop.CloseParenToken);

    private static int GetLine(SyntaxToken token) => token.GetLocation().GetLineSpan().StartLinePosition.Line + 1;
}
