// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.ComponentModel;
using System.Reflection.Metadata;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Swarm.Architecture.Tests;

/// <summary>Finds uses of unsupported API: .Internal namespaces, and anything hidden from IntelliSense.</summary>
internal sealed class HiddenApi
{
    private const string Internal = "Internal";

    private readonly HashSet<string> _packages = [];

    // Full names of types, and of members with their signatures, because an overload can be hidden on its own.
    private readonly HashSet<string> _signatures = [];

    // Binding is slow, so the source check only binds these names.
    private readonly HashSet<string> _names = [Internal];

    public HiddenApi(IEnumerable<PortableExecutableReference> packages)
    {
        foreach (PortableExecutableReference package in packages)
        {
            MetadataReader reader = Read(package);
            _packages.Add(reader.GetString(reader.GetAssemblyDefinition().Name));
            foreach (CustomAttribute attribute in reader.CustomAttributes.Select(reader.GetCustomAttribute).Where(a => Hides(reader, a)))
            {
                Add(reader, attribute.Parent);
            }

            foreach (TypeDefinitionHandle type in reader.TypeDefinitions)
            {
                if (IsInternal(reader.GetString(reader.GetTypeDefinition(type).Namespace)))
                {
                    Add(reader, type);
                }
            }
        }
    }

    /// <summary>Checks type and member references, which also cover generated code and uses that the source never names.</summary>
    public IEnumerable<string> FindInMetadata(PortableExecutableReference assembly)
    {
        MetadataReader reader = Read(assembly);
        IEnumerable<string> members =
            from member in reader.MemberReferences.Select(reader.GetMemberReference)
            let signature = member.GetKind() == MemberReferenceKind.Method
                ? Format(member.DecodeMethodSignature(TypeNames.Instance, null))
                : ""
            select GetMemberName(reader, member.Parent, member.Name) + signature;
        string[] used = [.. reader.TypeReferences.Select(type => GetTypeName(reader, type)), .. members];
        GC.KeepAlive(assembly); // It owns the memory behind the reader.
        return used.Where(_signatures.Contains);
    }

    /// <summary>Checks the source, because constants, enum values, nameof, usings and overrides leave no reference in metadata.</summary>
    public IEnumerable<string> FindInSource(CSharpCompilation compilation) =>
        from tree in compilation.SyntaxTrees
        let model = compilation.GetSemanticModel(tree)
        from token in tree.GetRoot().DescendantTokens()
        where token.IsKind(SyntaxKind.IdentifierToken) && _names.Contains(token.ValueText)
        from symbol in GetUsedSymbols(model, token.Parent!)
        where IsHidden(symbol)
        select $"{tree.FilePath}:{token.GetLocation().GetLineSpan().StartLinePosition.Line + 1}: {symbol}";

    private static MetadataReader Read(PortableExecutableReference assembly) =>
        ((AssemblyMetadata)assembly.GetMetadata()).GetModules()[0].GetMetadataReader();

    private static bool IsInternal(string? name) => name?.Split('.').Contains(Internal) == true;

    // The attribute's blob holds a two-byte prolog, followed by the state.
    private static bool Hides(MetadataReader reader, CustomAttribute attribute) =>
        attribute.Constructor.Kind == HandleKind.MemberReference
        && GetTypeName(reader, reader.GetMemberReference((MemberReferenceHandle)attribute.Constructor).Parent)
            == typeof(EditorBrowsableAttribute).FullName
        && reader.GetBlobBytes(attribute.Value) is [_, _, (byte)EditorBrowsableState.Never, ..];

    private static bool Hides(AttributeData attribute) =>
        attribute
            is {
                AttributeClass.Name: nameof(EditorBrowsableAttribute),
                ConstructorArguments: [{ Value: (int)EditorBrowsableState.Never }]
            };

    private static IEnumerable<ISymbol?> GetUsedSymbols(SemanticModel model, SyntaxNode node)
    {
        if (node is SimpleNameSyntax)
        {
            SymbolInfo info = model.GetSymbolInfo(node);
            return [info.Symbol, .. info.CandidateSymbols];
        }

        if (node is not MemberDeclarationSyntax || model.GetDeclaredSymbol(node) is not { ContainingType: { } type } declared)
        {
            return [];
        }

        IEnumerable<ISymbol> implemented = type
            .AllInterfaces.SelectMany(static i => i.GetMembers())
            .Where(member => SymbolEqualityComparer.Default.Equals(type.FindImplementationForInterfaceMember(member), declared));
        return [(declared as IMethodSymbol)?.OverriddenMethod, (declared as IPropertySymbol)?.OverriddenProperty, .. implemented];
    }

    private static string Format(MethodSignature<string> method) => $"({string.Join(", ", method.ParameterTypes)})";

    private static string GetMemberName(MetadataReader reader, EntityHandle type, StringHandle name) =>
        $"{GetTypeName(reader, type)}.{reader.GetString(name)}";

    private static string GetTypeName(MetadataReader reader, EntityHandle handle)
    {
        switch (handle.Kind)
        {
            case HandleKind.TypeDefinition:
                TypeDefinition type = reader.GetTypeDefinition((TypeDefinitionHandle)handle);
                return type.IsNested
                    ? GetMemberName(reader, type.GetDeclaringType(), type.Name)
                    : $"{reader.GetString(type.Namespace)}.{reader.GetString(type.Name)}";
            case HandleKind.TypeReference:
                TypeReference reference = reader.GetTypeReference((TypeReferenceHandle)handle);
                return reference.ResolutionScope.Kind == HandleKind.TypeReference
                    ? GetMemberName(reader, reference.ResolutionScope, reference.Name)
                    : $"{reader.GetString(reference.Namespace)}.{reader.GetString(reference.Name)}";
            default:
                // Members are declared by the generic definition, so drop the type arguments.
                return reader.GetTypeSpecification((TypeSpecificationHandle)handle).DecodeSignature(TypeNames.Instance, null).Split('<')[0];
        }
    }

    private bool IsHidden(ISymbol? symbol) =>
        symbol switch
        {
            INamespaceSymbol space => IsInternal(space.ToDisplayString()) && space.ConstituentNamespaces.Any(IsInPackage),
            not null when IsInPackage(symbol) => symbol.GetAttributes().Any(Hides) || IsHidden(symbol.ContainingSymbol),
            _ => false,
        };

    private bool IsInPackage(ISymbol symbol) => symbol.ContainingAssembly is { } assembly && _packages.Contains(assembly.Name);

    private void Add(MetadataReader reader, EntityHandle handle)
    {
        switch (handle.Kind)
        {
            case HandleKind.TypeDefinition:
                _names.Add(reader.GetString(reader.GetTypeDefinition((TypeDefinitionHandle)handle).Name).Split('`')[0]);
                _signatures.Add(GetTypeName(reader, handle));
                break;
            case HandleKind.MethodDefinition when !handle.IsNil:
                MethodDefinition method = reader.GetMethodDefinition((MethodDefinitionHandle)handle);
                _names.Add(reader.GetString(method.Name));
                _signatures.Add(
                    GetMemberName(reader, method.GetDeclaringType(), method.Name) + Format(method.DecodeSignature(TypeNames.Instance, null))
                );
                break;
            case HandleKind.FieldDefinition:
                FieldDefinition field = reader.GetFieldDefinition((FieldDefinitionHandle)handle);
                _names.Add(reader.GetString(field.Name));
                _signatures.Add(GetMemberName(reader, field.GetDeclaringType(), field.Name));
                break;
            case HandleKind.PropertyDefinition:
                PropertyDefinition property = reader.GetPropertyDefinition((PropertyDefinitionHandle)handle);
                _names.Add(reader.GetString(property.Name));
                Add(reader, property.GetAccessors().Getter);
                Add(reader, property.GetAccessors().Setter);
                break;
            case HandleKind.EventDefinition:
                EventDefinition raised = reader.GetEventDefinition((EventDefinitionHandle)handle);
                _names.Add(reader.GetString(raised.Name));
                Add(reader, raised.GetAccessors().Adder);
                Add(reader, raised.GetAccessors().Remover);
                break;
        }
    }

    // Formats types identically in the assembly that defines a member and in those that reference it.
    private sealed class TypeNames : ISignatureTypeProvider<string, object?>
    {
        public static readonly TypeNames Instance = new();

        public string GetArrayType(string elementType, ArrayShape shape) => $"{elementType}[{shape.Rank}]";

        public string GetByReferenceType(string elementType) => elementType + "&";

        public string GetFunctionPointerType(MethodSignature<string> signature) => Format(signature);

        public string GetGenericInstantiation(string genericType, ImmutableArray<string> typeArguments) =>
            $"{genericType}<{string.Join(", ", typeArguments)}>";

        public string GetGenericMethodParameter(object? genericContext, int index) => $"!!{index}";

        public string GetGenericTypeParameter(object? genericContext, int index) => $"!{index}";

        public string GetModifiedType(string modifier, string unmodifiedType, bool isRequired) => unmodifiedType;

        public string GetPinnedType(string elementType) => elementType;

        public string GetPointerType(string elementType) => elementType + "*";

        public string GetPrimitiveType(PrimitiveTypeCode typeCode) => typeCode.ToString();

        public string GetSZArrayType(string elementType) => elementType + "[]";

        public string GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind) =>
            GetTypeName(reader, handle);

        public string GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind) =>
            GetTypeName(reader, handle);

        public string GetTypeFromSpecification(
            MetadataReader reader,
            object? genericContext,
            TypeSpecificationHandle handle,
            byte rawTypeKind
        ) => GetTypeName(reader, handle);
    }
}
