// SPDX-License-Identifier: Apache-2.0
using System.Linq;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace Swarm.Api.Generators;

/// <summary>Adds copy methods to all message classes that protoc generated.</summary>
[Generator(LanguageNames.CSharp)]
public sealed class ShallowCopyGenerator : IIncrementalGenerator
{
    /// <inheritdoc/>
    public void Initialize(IncrementalGeneratorInitializationContext context)
    {
        // Return strings so that the incremental cache can skip unchanged messages.
        IncrementalValuesProvider<(string Hint, string Text)> files = context.SyntaxProvider.CreateSyntaxProvider(
            static (node, _) => IsMessage(node),
            static (found, cancel) =>
            {
                INamedTypeSymbol? type = found.SemanticModel.GetDeclaredSymbol((ClassDeclarationSyntax)found.Node, cancel);
                return type is null ? default : (type.ToDisplayString().Replace('<', '_') + ".g.cs", MessageCopies.Write(type));
            }
        );
        context.RegisterSourceOutput(files.Where(static f => f.Hint is not null), static (output, file) =>
            output.AddSource(file.Hint, SourceText.From(file.Text, Encoding.UTF8))
        );
    }

    /// <summary>
    /// Matches the protoc-generated declaration. It is the only partial declaration that lists <c>IMessage&lt;T&gt;</c> as a base type, so
    /// each message matches once.
    /// </summary>
    private static bool IsMessage(SyntaxNode node) =>
        node is ClassDeclarationSyntax declaration
        && declaration.BaseList is not null
        && declaration.Modifiers.Any(SyntaxKind.PartialKeyword)
        && declaration.BaseList.Types.Any(static b => IsMessageInterface(b.Type));

    private static bool IsMessageInterface(TypeSyntax type)
    {
        SimpleNameSyntax? name = (type as QualifiedNameSyntax)?.Right ?? (type as AliasQualifiedNameSyntax)?.Name;
        return name is GenericNameSyntax && name.Identifier.ValueText == "IMessage";
    }
}
